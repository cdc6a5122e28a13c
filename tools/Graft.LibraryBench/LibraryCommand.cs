using System.Globalization;
using Graft.NodeProcess;

namespace Graft.LibraryBench;

/// <summary>Runs one node of a Raft library, with callers in its process, for <c>./bench report embedded</c>.</summary>
internal static class LibraryCommand
{
    private const int Success = 0;
    private const int Failure = 1;
    private const int BadArguments = 2;

    private const string Usage = """
        usage: Graft.LibraryBench SYSTEM INDEX DIRECTORY PORT...

        Runs the node with the given index, counted from 0, in a cluster on the given loopback ports. SYSTEM is graft,
        graft-json, dotnext, dotnext-fsync, kommander or kommander-shared. Prints "ready" once the node has started,
        and exits when standard input closes. Each input line is a command:

          status                             prints "leader" or "follower", and the size of the applied commands
          load CLIENTS BYTES BEFORE SECONDS  generates write load, like the same command of Graft.NodeProcess
        """;

    internal static async Task<int> RunAsync(string[] args)
    {
        if (args is not [string system, string index, string directory, _, ..] || Find(system) is not { } start)
        {
            await Console.Error.WriteLineAsync(Usage);
            return BadArguments;
        }

        // Standard output is reserved for responses, so anything that a library prints goes to standard error.
        TextWriter output = Console.Out;
        Console.SetOut(Console.Error);
        var setup = new NodeSetup(Number(index), directory, [.. args.Skip(3).Select(Number)]);
        Task<ILibraryNode> started = Task.Run(async () =>
        {
            ILibraryNode node = await start(setup);
            await output.WriteLineAsync("ready");
            return node;
        });
        _ = ExitOnFailureAsync(started);

        // This blocks the main thread instead of a thread pool thread. It continues to read while the node starts and
        // during a load, to notice if the parent has exited.
        while (await Console.In.ReadLineAsync() is { } line)
        {
            _ = ExitOnFailureAsync(Task.Run(async () => await ExecuteAsync(await started, line, output)));
        }

        return Success;

        static int Number(string text) => int.Parse(text, CultureInfo.InvariantCulture);
    }

    private static Func<NodeSetup, Task<ILibraryNode>>? Find(string system) =>
        system switch
        {
            "graft" => GraftBytesNode.StartAsync,
            "graft-json" => GraftJsonNode.StartAsync,
            "dotnext" => static setup => DotNextNode.StartAsync(setup, followersFlushFirst: false),
            "dotnext-fsync" => static setup => DotNextNode.StartAsync(setup, followersFlushFirst: true),
            "kommander" => static setup => KommanderNode.StartAsync(setup, sharesCalls: false),
            "kommander-shared" => static setup => KommanderNode.StartAsync(setup, sharesCalls: true),
            _ => null,
        };

    private static async Task ExecuteAsync(ILibraryNode node, string line, TextWriter output)
    {
        if (line == "status")
        {
            string role = await node.IsLeaderAsync() ? "leader" : "follower";
            await output.WriteLineAsync(FormattableString.Invariant($"{role} {node.AppliedBytes}"));
            return;
        }

        LoadOrder order = LoadOrder.Parse(line) ?? throw new FormatException($"Unknown command '{line}'.");
        LoadResult result = await new CallerLoad(node, order).RunAsync(output);
        await output.WriteLineAsync(result.ToString());
    }

    private static async Task ExitOnFailureAsync(Task work)
    {
        try
        {
            await work;
        }
#pragma warning disable CA1031 // Any failure ends the process.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            await Console.Error.WriteLineAsync(failure.ToString());
            Environment.Exit(Failure);
        }
    }
}
