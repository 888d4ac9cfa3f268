# The test cuts the other nodes off when this file exists.
param($Signal)

$node = Get-ClusterNode n2
$null = New-Item $Signal
Wait-Until { $node.State -eq 'Unknown' }
foreach ($read in 'Get-Cluster', 'Get-ClusterNode', 'Get-ClusterGroup', 'Get-CauRun') { Assert-Error 'MUSTER_NO_QUORUM' { & $read } }
