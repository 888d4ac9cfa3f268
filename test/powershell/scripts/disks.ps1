$available = Get-ClusterAvailableDisk
Assert-Equal ($available.Size, $available.Content) (320MB, 'nothing')
$disk = $available | Add-ClusterDisk
Assert-Equal ($disk.Name, $disk.ResourceType, $disk.OwnerGroup, (Get-ClusterAvailableDisk).Count) ('Cluster Disk 1', 'Physical Disk', 'Available Storage', 0)
Assert-Equal (Add-ClusterServerRole files -Storage "${disk}:/srv/files").State 'Online'
Assert-Equal (Suspend-ClusterResource $disk -Force).MaintenanceMode $true
Assert-Equal ($disk | Resume-ClusterResource).MaintenanceMode $false
Assert-Error 'neither a disk' { Suspend-ClusterResource 'web program' -Force }
Remove-ClusterGroup files -RemoveResources -Force
Wait-Until { $disk.State -eq 'Offline' }
$disk | Remove-ClusterResource -Force
# The other nodes have read the disk while it was empty, and must not answer from their cache.
Assert-Equal (Get-ClusterAvailableDisk).Id $available.Id
