using System.Globalization;
using Graft.DataBench;
using Graft.DataBench.Comparison;

return await (
    args switch
    {
        ["postgres", .. var options] => ComparisonCommand.RunAsync(options),
        ["host", var system, var program, var root, var nodes, .. var extra] => BulkCommands.HostAsync(
            system == "graft"
                ? new GraftCluster(system, program, provider: null) { Nodes = Parse(nodes), ExtraOptions = extra }
                : new PostgresCluster(program) { Nodes = Parse(nodes), ExtraSettings = extra },
            root
        ),
        ["log-in", var system, var settings] => BulkCommands.LogInAsync(system == "graft", settings),
        _ => DataCommand.RunAsync(args),
    }
);

static int Parse(string number) => int.Parse(number, CultureInfo.InvariantCulture);
