# what-if.ps1 calls this with -WhatIf. It does not pass the parameter on.
[CmdletBinding(SupportsShouldProcess)]
param()

Suspend-ClusterNode -Drain -Wait
Resume-ClusterNode n2
Stop-ClusterNode
Start-ClusterNode -ForceQuorum
Remove-ClusterNode n3 -Force
Get-ClusterGroup | Move-ClusterGroup -Node n2
Stop-ClusterGroup web
Remove-ClusterGroup web -RemoveResources -Force
Add-ClusterGroup new
Add-ClusterGenericApplicationRole new -CommandLine true
Add-ClusterResource new web 'IP Address'
Get-ClusterResource 'web program' | Set-ClusterParameter CommandLine true
Get-ClusterResource 'web program' | Get-ClusterParameter CommandLine | Set-ClusterParameter -Value true
Set-ClusterOwnerNode -Group web n3
Set-ClusterQuorum -FileShareWitness /tmp
Test-ClusterResourceFailure 'web program'
Test-Cluster
Invoke-CauScan
Invoke-CauRun -Force
Stop-Cluster -Force
(Get-ClusterGroup web).Priority = 1000
(Get-ClusterGroup web).Name = 'new'
