Import-Module ClusterAwareUpdating
$plugin = 'script:/var/lib/firmware'

Assert-Equal (Invoke-CauScan -CauPluginName $plugin | ForEach-Object { "$($_.NodeName):$($_.UpdateId)" }) ('n1:bios', 'n2:bios', 'n3:bios')
Assert-True ((Get-CauRun) -eq 'RunNotInProgress')
Assert-Error 'NamedParameterNotFound' { Invoke-CauRun -EnableFirewallRules -Force }

# A second PowerShell watches the first run, and stops it.
$watcher = Start-Job { (Get-CauRun -WaitForStart).Status; Stop-CauRun -Force -Wait }
Assert-Error 'MUSTER_UPDATE_FAILED' { Invoke-CauRun lab -CauPluginName $plugin -Force }
Assert-Equal "$($watcher | Receive-Job -Wait)" 'Started'

$run = Invoke-CauRun -ClusterName lab -CauPluginName $plugin -MaxFailedNodes 0 -RequireAllNodesOnline -StopAfter 1:00:00 -FailbackMode Immediate -Force
Assert-Equal $run.Status 'Succeeded'
Assert-Equal (Get-CauReport).Status ('Canceled', 'Succeeded')
Assert-Equal (Get-CauReport -Detailed).NodeResults.InstallResults.UpdateTitle ('bios 2', 'bios 2', 'bios 2')
Assert-Equal ((Get-CauReport -Last).RunId, (Get-CauReport -StartDate (Get-Date)).Count) ($run.RunId, 0)
