# How scripts change settings and build a role, with the module loaded automatically.
param($Address)

$group = Add-ClusterGroup draft
$group.Name = 'batch'
$group.Priority = '3000'
$group.Description = '2027-01-04T02:13:00'
Assert-Equal $group.FailbackWindowStart 4294967295
$group.FailbackWindowStart = 2
$group.FailbackWindowStart = 4294967295
$classes = New-Object System.Collections.Specialized.StringCollection
$null = $classes.Add('one')
$group.AntiAffinityClassNames = $classes
$group.AntiAffinityClassNames += 'two'
$again = Get-ClusterGroup batch
Assert-Equal ($again.Priority, $again.Description, $again.FailbackWindowStart) (3000, '2027-01-04T02:13:00', 4294967295)
Assert-Equal $again.AntiAffinityClassNames ('one', 'two')
$group.AntiAffinityClassNames = 'three'
Assert-Equal $group.AntiAffinityClassNames 'three'
Assert-Error 'AutoFailbackType' { $group.AutoFailbackType = 7 }
Assert-Error 'cannot be changed' { (Get-ClusterNode n1).Name = 'other' }
(Get-ClusterNetwork 'Network 1').Role = 'ClusterAndClient'
Assert-True ((Get-ClusterNetwork 'Network 1').Role -eq 3)
$cluster = Get-Cluster
$cluster.Description = 'changed'
$cluster.Update()
Assert-Equal (Get-Cluster).Description 'changed'

$ip = $group | Add-ClusterResource -Name ip -ResourceType 'IP Address'
$job = Add-ClusterResource job batch 'Generic Application'
Assert-Error 'Address' { Start-ClusterResource ip }
$ip | Set-ClusterParameter -Multiple @{ address = $Address; SubnetMask = '255.255.255.255'; EnableDhcp = $false; ProbePort = '59999'; Network = (Get-ClusterNetwork 'Network 1') }
Set-ClusterParameter -InputObject $job -Name commandline -Value 'sleep infinity'
Assert-Error 'CommandLine' { $job | Set-ClusterParameter ComandLine x }
Assert-Equal ($ip | Get-ClusterParameter Address, Probe*, SubnetMask).Value ($Address, 59999, '255.255.255.255')
Assert-Equal (Get-ClusterResource 'web address' | Get-ClusterParameter Network, SubnetMask).Value ('Network 1', '255.255.255.0')
$null = Add-ClusterResourceDependency job ip
Assert-Equal ((Start-ClusterResource job).State, $ip.State) ('Online', 'Online')
[Net.Sockets.TcpClient]::new($Address, 59999).Dispose()

$job | Get-ClusterParameter CommandLine | ForEach-Object { $_.Value = 'sleep 1000'; $_ } | Set-ClusterParameter -WarningVariable warnings -WarningAction SilentlyContinue
Assert-True ("$warnings" -match 'next started')
$null = Stop-ClusterResource ip
Assert-Equal $job.State 'Offline'
$null = $job | Stop-ClusterResource
$null = Remove-ClusterResourceDependency -Resource job -Provider ip
$null = Add-ClusterResource ip2 batch 'IP Address'
$null = Set-ClusterResourceDependency job '[ip] or [ip2]'
Assert-Error 'alone' { Remove-ClusterResourceDependency job ip }
$null = Set-ClusterResourceDependency job ''
Get-ClusterResource ip2 | Remove-ClusterResource -Force
$job | Set-ClusterOwnerNode -Owners n1, n2
Assert-Equal (Get-ClusterOwnerNode -Resource job).OwnerNodes ('n1', 'n2')
Assert-Equal (Move-ClusterResource job (Add-ClusterGroup spare)).OwnerGroup 'spare'
'batch', 'spare' | Remove-ClusterGroup -RemoveResources -Force
Assert-Equal $group.State 'Unknown'
