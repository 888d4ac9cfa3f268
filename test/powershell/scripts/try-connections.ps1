# The servers refuse every request. The test looks at which of them have received one.
foreach ($name in $args[0]) { Assert-Error 'MUSTER_' { Get-ClusterNode -Cluster $name } }
