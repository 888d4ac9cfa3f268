# Made by `npm run docs` from scripts/powershell; do not edit.
@{
    ModuleVersion = '0.7.0'
    Description = 'Load balancing with Muster. Its cmdlets are in FailoverClusters.'
    PowerShellVersion = '7.4'
    CompatiblePSEditions = 'Core'
    FunctionsToExport = @()
    AliasesToExport = @()
    RequiredModules = 'FailoverClusters'
    CmdletsToExport = @()
}
