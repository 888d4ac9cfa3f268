param($Share)

Assert-Error 'give one of' { Set-ClusterQuorum }
$witness = (Set-ClusterQuorum -NodeAndFileShareMajority $Share).QuorumResource
Assert-Equal ($witness.ResourceType.DisplayName, $witness.OwnerGroup, ($witness | Get-ClusterParameter SharePath).Value) ('File Share Witness', 'Cluster Group', $Share)
Wait-Until { (Get-ClusterGroup 'Cluster Group' | Get-ClusterResource).State -eq 'Online' }
Assert-Error 'Set-ClusterQuorum' { $witness | Stop-ClusterResource }
Assert-True ($null -eq (Set-ClusterQuorum -NoWitness).QuorumResource)

$report = Test-Cluster -Node n1, n2, n3 -Include Network -ReportName "$Share/report" -WarningAction Ignore
Assert-True ((Get-Content $report -Raw) -match '<td>network<' -and (Get-Content $report -Raw) -notmatch '<td>storage<')
Assert-Error 'validated together' { Test-Cluster -Node n1 }
