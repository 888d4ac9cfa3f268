# Without the socket of a node. The first address of the connection does not answer.
Assert-Equal (Get-ClusterNode -Cluster office) ('n1', 'n2', 'n3')
Assert-Equal (Get-Cluster pinned | Get-ClusterGroup web | Move-ClusterGroup -Node n2).OwnerNode 'n2'
Assert-Equal (Get-Cluster n3).Name 'lab'
Assert-Error 'name the node' { Suspend-ClusterNode -Cluster office }
Assert-Error 'MUSTER_OTHER_CLUSTER' { Get-Cluster other-authority }
Assert-Error 'MUSTER_OTHER_CLUSTER' { Get-Cluster other-fingerprint }
Assert-Error 'MUSTER_OTHER_CLUSTER' { Get-Cluster system-authorities }
Assert-Equal (Get-ClusterGroup web -Cluster reader).State 'Online'
Assert-Error 'MUSTER_(FORBIDDEN|ACCESS)' { Stop-ClusterGroup web -Cluster reader }
Assert-Error 'muster connection add' { Get-Cluster unknown }
Assert-Error 'muster connection add' { Get-Cluster }
chmod 644 $env:MUSTER_CONNECTIONS
Assert-Error 'chmod 600' { Get-Cluster office }
