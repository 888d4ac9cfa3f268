$volume = Get-ClusterSharedVolume
$information = $volume | Select-Object -ExpandProperty SharedVolumeInfo
Assert-Equal ($volume.Name, $volume.State, $information.FriendlyVolumeName, $information.FaultState) ('data', 'Online', '/ClusterStorage/data', 'NoFaults')
Assert-Equal ($information.Partition | ForEach-Object { $_.Size, $_.FreeSpace, $_.UsedSpace, $_.PercentFree }) (4096, 1024, 3072, 25)
Assert-Equal ($volume.OwnerNode | Get-ClusterSharedVolume) 'data'
Assert-Equal ($volume | Get-ClusterSharedVolumeState -Node $volume.OwnerNode).StateInfo 'Direct'
# As on Windows, a volume is neither a role nor a resource.
Assert-Equal (Get-ClusterGroup data*).Count 0
Assert-Equal (Get-ClusterResource) 'site'

$other = if ($volume.OwnerNode -eq 'n2') { 'n3' } else { 'n2' }
Assert-Equal (Move-ClusterSharedVolume data $other).OwnerNode $other
Assert-Equal ($volume | Suspend-ClusterResource -Force).SharedVolumeInfo.MaintenanceMode $true
Assert-Equal (Resume-ClusterResource data).State 'Online'
Remove-ClusterSharedVolume data
Assert-Equal (Get-ClusterGroup 'Available Storage' | Get-ClusterResource | Add-ClusterSharedVolume).State 'Online'
