using System.CommandLine;

namespace Graft.Cli;

/// <summary><c>graft demo</c>.</summary>
internal static class DemoVerb
{
    private const int NodesMax = 9;

    private static readonly TimeSpan StartTimeout = TimeSpan.FromMinutes(1);

    internal static GraftVerb Build(VerbBuilder verbs)
    {
        var nodes = new Option<int?>("--nodes")
        {
            Description = $"Number of nodes, 1 to {NodesMax} (default 3)",
            HelpName = "count",
        };
        var seconds = new Option<double?>("--seconds")
        {
            Description = "Stop after this many seconds (default: run until q or Ctrl+C)",
            HelpName = "count",
        };
        var keep = new Option<bool>("--keep") { Description = "Keep the data when the demo exits" };
        var data = new Option<string?>("--data")
        {
            Description = "Store the data in this directory, and resume from any data that is already there",
            HelpName = "dir",
        };
        var port = new Option<int?>("--port")
        {
            Description =
                "Port of the first node (default 8080). The other nodes use the next higher ports. Specify 0 to use "
                + "any free ports",
            HelpName = "port",
        };
        var verb = new GraftVerb("demo", "Try a local cluster of 3 nodes with sample data", VerbGroup.Start)
        {
            Options = { nodes, port, seconds, keep, data },
            Examples = ["graft demo", "graft demo --nodes 5", "graft demo --no-input --seconds 10"],
            Remarks =
            [
                "Each node runs as a separate process. The data is deleted when the demo exits,",
                "unless you use --keep or --data.",
            ],
        };
        return verbs.With(verb, async (run, cancellation) =>
        {
            int count = run.Typed.GetValue(nodes) ?? 3;
            if (count is < 1 or > NodesMax)
            {
                throw Failure.Usage($"--nodes: expected 1 to {NodesMax}, found {count}");
            }

            double? length = run.Typed.GetValue(seconds);
            if (length is <= 0 or > 1e6)
            {
                throw Failure.Usage($"--seconds: expected a positive number up to 1000000, found {length}");
            }

            int first = run.Typed.GetValue(port) ?? 8080;
            if (first is < 0 or > 65535 - NodesMax)
            {
                throw Failure.Usage($"--port: expected 0 to {65535 - NodesMax}, found {first}");
            }

            string? directory = run.Typed.GetValue(data);
            bool keeps = run.Typed.GetValue(keep) || directory is not null;
            directory ??= Directory.CreateTempSubdirectory("graft-demo-").FullName;
            var demo = new DemoRun(run, directory, count, first, keeps);
            await RunAsync(
                run,
                demo,
                run.IsNonInteractive,
                length is { } bounded ? TimeSpan.FromSeconds(bounded) : null,
                cancellation
            );
            if (!run.IsJson)
            {
                await run.Terminal.PrintAsync(
                    keeps
                        ? $"Stopped. The data is in {directory}. To resume, run: graft demo --data {directory}\n"
                        : "Stopped. Data deleted. To keep the data next time, run: graft demo --keep\n"
                );
            }

            return 0;
        });
    }

    private static async Task RunAsync(
        Invocation run,
        DemoRun demo,
        bool noInput,
        TimeSpan? length,
        CancellationToken cancellation
    )
    {
        await using (demo)
        {
            // The first write runs code that isn't compiled yet, so the usual timeout is too short on a busy machine.
            TimeSpan timeout = run.Timeout > StartTimeout ? run.Timeout : StartTimeout;
            using var startTimeout = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
            startTimeout.CancelAfter(timeout);
            try
            {
                await demo.StartAsync(timeout, startTimeout.Token);
                await demo.WatchAsync(length, noInput ? null : DemoKeys.Listen(run.Terminal), cancellation);
            }
            catch (Exception thrown) when (thrown is GraftException or OperationCanceledException)
            {
                if (!cancellation.IsCancellationRequested)
                {
                    throw new FailureException(
                        new Failure(FailureCode.Error, "the demo cluster failed to start") { Facts = [thrown.Message] }
                    );
                }
            }
        }
    }
}
