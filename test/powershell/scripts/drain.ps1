# Without a name, the node is this machine. The same objects are polled, as scripts for Windows do.
$web = Get-ClusterGroup web
$node = Suspend-ClusterNode -Drain -TargetNode n2
Wait-Until { $node.DrainStatus -eq 'Completed' }
Assert-Equal ($node.Name, $node.State, $web.OwnerNode, $web.State) ('n1', 'Paused', 'n2', 'Online')
Assert-Equal (Get-ClusterGroup | Where-Object OwnerNode -eq n1).Count 0
Assert-Equal (Resume-ClusterNode -Failback Immediate).State 'Up'
Assert-Equal $web.OwnerNode 'n1'
Assert-Error 'MUSTER_NODE_NOT_PAUSED' { Resume-ClusterNode n1 }

# A drain that fails is an error.
Set-ClusterOwnerNode -Resource 'web program' -Owners n1
Assert-Error 'not drained' { Suspend-ClusterNode n1 -Drain -Wait }
Assert-Equal $node.DrainStatus 'Failed'
$null = $node | Resume-ClusterNode
Set-ClusterOwnerNode -Resource 'web program' -Owners (Get-ClusterNode)

Assert-Equal (Stop-ClusterGroup web).State 'Offline'
$null = Start-ClusterGroup web -Wait 0
Wait-Until { $web.State -eq 'Online' }
Assert-Equal (Move-ClusterGroup web n3 | ForEach-Object { $_.OwnerNode, $_.State }) ('n3', 'Online')

Assert-Error 'ssh n2 muster node stop' { Stop-ClusterNode n2 }
Stop-ClusterNode
Assert-Error 'MUSTER_NOT_REACHABLE' { Get-ClusterNode }
$null = Start-ClusterNode
Wait-Until { $node.State -eq 'Up' }
