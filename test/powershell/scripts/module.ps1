Import-Module FailoverClusters
$declared = (Import-PowerShellDataFile (Get-Module FailoverClusters).Path.Replace('.psm1', '.psd1')).CmdletsToExport
$cmdlets = Get-Command -Module FailoverClusters
Assert-Equal ($cmdlets.Name | Sort-Object) ($declared | Sort-Object)
$common = [Management.Automation.Cmdlet]::CommonParameters + [Management.Automation.Cmdlet]::OptionalCommonParameters
foreach ($cmdlet in $cmdlets) {
    $described = (Get-Help $cmdlet.Name).parameters.parameter | Where-Object { $_.description.Text }
    Assert-Equal ($described.name | Sort-Object) ($cmdlet.Parameters.Keys | Where-Object { $_ -notin $common } | Sort-Object)
}
$cmdlets[0].DLL
