#Requires -Modules FailoverClusters
# Creates the roles that the other scripts use.
param($Address)

$web = Add-ClusterGenericApplicationRole -Name web -CommandLine sleep -Parameters "'infinity'" -StaticAddress $Address
Assert-Equal ($web.State, $web.GroupType) ('Online', 'GenericApplication')
Assert-Equal (Get-ClusterResource 'web program' | Get-ClusterParameter CommandLine).Value 'sleep infinity'
$unit = Add-ClusterGenericServiceRole unit -ServiceName idle.service
Assert-Equal ($unit.State, $unit.GroupType) ('Online', 'GenericService')

# A start that fails is an error, and -Wait 0 does not wait for it.
Assert-Error 'MUSTER_(GROUP_FAILED|NOT_AS_ASKED)' { Add-ClusterGenericApplicationRole broken -CommandLine false }
Assert-Error 'RemoveResources' { Remove-ClusterGroup broken -Force }
Assert-Error 'NonInteractive' { Remove-ClusterGroup broken -RemoveResources }
Remove-ClusterGroup broken -RemoveResources -Force
Assert-Equal (Get-ClusterGroup).Name ('unit', 'web', 'Cluster Group')

Set-ClusterOwnerNode -Group web -Owners n2, (Get-ClusterNode n3)
Assert-Equal (Get-ClusterGroup web | Get-ClusterOwnerNode).OwnerNodes ('n2', 'n3')
Get-ClusterGroup web | Set-ClusterOwnerNode ''
Assert-Equal (Get-ClusterOwnerNode -Group web).OwnerNodes.Count 0
foreach ($group in $web, $unit) {
    if ($group.OwnerNode -ne 'n1') { $null = $group | Move-ClusterGroup -Node n1 }
}
