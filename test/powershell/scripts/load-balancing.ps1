Import-Module NetworkLoadBalancingClusters

$first, $second, $third = Get-NlbClusterNode
Assert-Equal ($first.State, $second.State, $third.HostID) ('Converged(default)', 'Converged', 3)
Assert-True ($second.State -eq 'Converged' -and $first.State -eq 'Converged(default)' -and $first.State -match 'Converged' -and $second.State -ne 'Stopped')
$null = & { $WhatIfPreference = $true; Stop-NlbClusterNode $second }
Assert-Equal ($second | Get-NlbClusterNode).State 'Converged'
Assert-Equal (Stop-NlbClusterNode -HostName $second -Drain -Timeout 1).State 'Stopped'
Assert-Equal (Get-NlbClusterNode -NodeName $second.Name | Start-NlbClusterNode).State 'Converged'
Assert-Equal (Suspend-NlbClusterNode).State 'Suspended'
Assert-Error 'MUSTER_NLB_SUSPENDED' { Start-NlbClusterNode }
Assert-Equal (Resume-NlbClusterNode | Start-NlbClusterNode).State 'Converged(default)'
Assert-Error 'requires -Drain' { Stop-NlbClusterNode -Timeout 1 }
Assert-Error 'balances on' { Stop-NlbClusterNode -InterfaceName other }
Assert-Error 'unknown' { Stop-NlbClusterNode unknown }
