using System.Diagnostics.CodeAnalysis;
using System.Globalization;

namespace Graft.Bench.Cluster;

/// <summary>The arguments of <c>./bench cluster</c>.</summary>
internal sealed record ClusterArguments
{
    internal const string Usage = """
        usage: ./bench cluster [options]

        Measures whole nodes, each a process of its own (tools/Graft.NodeProcess), with data on disk, real flushes and TCP
        between them. Clients are closed loops: each sends its next call when the last one is answered. All clusters are
        started once and warm up together; then rounds take turns, with the disk and loopback alone in between.

          --clients N,…    how many call at once, each 1 to 65536                              (64)
          --size BYTES     of a command, 24 to 1048576                                         (256)
          --seconds S      measured seconds of each round, 0.1 to 600                          (2)
          --warm S         seconds before the first round; a node's code is slow in its first  (10)
          --rounds N       how many of each, 1 to 99; medians are shown                        (3)
          --nodes N        members, 1 to 9                                                     (3)
          --groups N       with --inside: the clients write to so many groups, 1 to 1000       (1)
          --read LEVEL     read instead of writing: linearizable, lease or local
          --spread         call all members alike; without, the leader
          --inside         the clients live in the leader's process, as in a program that embeds a node; without, they live
                           in this one and share a connection to each node
          --rival NAME     measure it beside ours; may be repeated
                             etcd                a server; writes and linearizable reads, unless --read says which
                             canonical           canonical/raft, a library in C, with --inside
                             canonical-together  the same, where clients that are ready at once share a call
                             graft=PATH          another build of ours: its Graft.NodeProcess.dll
                           tools/rival-etcd-server/run and tools/rival-canonical-raft/run install theirs with --install
          --dir PATH       where nodes keep their data, in a directory that is made there and removed  (the temporary one)
          --json           print JSON instead of text
          --help           print this
        """;

    internal IReadOnlyList<int> Clients { get; private init; } = [64];

    internal double Warm { get; private init; } = 10;

    internal int Rounds { get; private init; } = 3;

    internal int Nodes { get; private init; } = 3;

    internal int Groups { get; private init; } = 1;

    internal IReadOnlyList<string> Rivals { get; private init; } = [];

    internal string? Directory { get; private init; }

    internal bool IsJson { get; private init; }

    /// <summary>The load settings shared by all client counts.</summary>
    internal ClusterLoad Load { get; private init; } = new();

    /// <exception cref="BenchmarkFailedException">A rival isn't installed.</exception>
    internal ContestPlan ToPlan()
    {
        bool isBoth = Load.Read is null && Rivals.Contains("etcd", StringComparer.Ordinal);
        ClusterLoad[] kinds = isBoth ? [Load, Load with { Read = "linearizable" }] : [Load];
        return new ContestPlan(
            [ClusterSide.Own(Nodes, groups: Groups), .. Rivals.Select(name => ClusterSide.Rival(name, Nodes, Groups))],
            [.. from load in kinds from clients in Clients select load with { Clients = clients }]
        )
        {
            Rounds = Rounds,
            Warm = Warm,
            Directory = Directory ?? Path.GetTempPath(),
        };
    }

    internal static bool TryParse(
        ReadOnlySpan<string> args,
        out ClusterArguments arguments,
        [NotNullWhen(false)] out string? error
    )
    {
        arguments = new ClusterArguments();
        error = null;
        while (!args.IsEmpty && error is null)
        {
            string option = args[0];
            bool isFlag = option is "--json" or "--spread" or "--inside";
            string value = isFlag || args.Length < 2 ? "" : args[1];
            ClusterLoad load = arguments.Load;
            switch (option)
            {
                case "--json":
                    arguments = arguments with { IsJson = true };
                    break;
                case "--spread":
                    arguments = arguments with { Load = load with { IsSpread = true } };
                    break;
                case "--inside":
                    arguments = arguments with { Load = load with { IsInside = true } };
                    break;
                case "--clients":
                    arguments = arguments with { Clients = Numbers(option, value, 1, 65_536, ref error) };
                    break;
                case "--size":
                    arguments = arguments with
                    {
                        Load = load with { Size = Number(option, value, 24, 1 << 20, ref error) },
                    };
                    break;
                case "--nodes":
                    arguments = arguments with { Nodes = Number(option, value, 1, 9, ref error) };
                    break;
                case "--groups":
                    arguments = arguments with { Groups = Number(option, value, 1, 1000, ref error) };
                    break;
                case "--rounds":
                    arguments = arguments with { Rounds = Number(option, value, 1, 99, ref error) };
                    break;
                case "--rival" when ClusterSide.IsRival(value):
                    arguments = arguments with { Rivals = [.. arguments.Rivals, value] };
                    break;
                case "--seconds" when TrySeconds(value, 0.1, out double seconds):
                    arguments = arguments with { Load = load with { Seconds = seconds } };
                    break;
                case "--warm" when TrySeconds(value, 0, out double seconds):
                    arguments = arguments with { Warm = seconds };
                    break;
                case "--read" when value is "linearizable" or "lease" or "local":
                    arguments = arguments with { Load = load with { Read = value } };
                    break;
                case "--dir" when System.IO.Directory.Exists(value):
                    arguments = arguments with { Directory = value };
                    break;
                case "--rival":
                    error = $"--rival expects {ClusterSide.Names}, and got '{value}'.";
                    break;
                case "--seconds" or "--warm" or "--read" or "--dir":
                    error = $"'{value}' is no value of {option}. The options are listed below.";
                    break;
                default:
                    error = $"Expected an option of ./bench cluster and got '{option}'. The options are listed below.";
                    break;
            }

            args = args[Math.Min(args.Length, isFlag ? 1 : 2)..];
        }

        return error is null;
    }

    private static bool TrySeconds(string value, double least, out double seconds) =>
        double.TryParse(value, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out seconds)
        && seconds >= least
        && seconds <= 600;

    private static int[] Numbers(string option, string value, int least, int most, ref string? error)
    {
        string[] parts = value.Split(',');
        int[] numbers = new int[parts.Length];
        for (int i = 0; i < parts.Length; i++)
        {
            numbers[i] = Number(option, parts[i], least, most, ref error);
        }

        return numbers;
    }

    private static int Number(string option, string value, int least, int most, ref string? error)
    {
        if (
            !int.TryParse(value, NumberStyles.None, CultureInfo.InvariantCulture, out int number)
            || number < least
            || number > most
        )
        {
            error = $"{option} expects a number from {least} to {most}, and got '{value}'.";
        }

        return number;
    }
}
