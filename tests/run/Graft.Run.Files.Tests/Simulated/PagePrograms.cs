using System.Text;
using Graft.Consensus;
using Graft.Simulation.Nodes;
using Graft.Swarm;

namespace Graft.Run.Files.Tests.Simulated;

/// <summary>The applications of one simulation, each with its own files built from the log.</summary>
/// <remarks>
/// Several may run at once, as after a violated lease. For every acknowledged commit, the database at that log position
/// must match the application's file byte for byte.
/// </remarks>
internal sealed class PagePrograms
{
    private const int PagesMax = 24;

    private static readonly string[] Names = ["app.db", "queue.db"];

    private readonly List<Told> _told = [];

    /// <summary>The number of transactions acknowledged to applications.</summary>
    internal int Committed { get; private set; }

    internal Subject Subject =>
        new(Open, Draw, static random => Encoding.UTF8.GetBytes(Names[random.Next(0, 1)]))
        {
            Opening = [PageCommand.BeginRun],
            Converse = RunAsync,
            Validate = Judge,
            CompareEvery = 8,
            BearsDiskErrors = true,
            HasGivenUp = static machine => ((PageStateMachine)machine).IsDiscarded,
        };

    private static PageStateMachine Open(SimulatedMachineContext place) =>
        new(
            new PageOptions
            {
                Directory = "/",
                Disk = place.Disk,
                Inline = true,
                JournalBytesMax = 20_000,
            },
            place.Time
        );

    // Commands from other clients: new runs, the switch to the tree, and stale or invalid pages.
    private static ReadOnlyMemory<byte> Draw(SeededRandom random) =>
        random.Next(0, 19) switch
        {
            0 => PageCommand.BeginRun,
            1 => new byte[] { 1, 7, (byte)random.Next(0, 255) },
            2 when random.Chance(300) => PageCommand.Switch,
            _ => Transaction.Encode(
                PageCommandKind.Commit,
                (ulong)random.Next(0, 400),
                Names[random.Next(0, 1)],
                0,
                0,
                3,
                [(3, Transaction.DrawPage(random))]
            ),
        };

    private async Task RunAsync(MultiStepClient client)
    {
        try
        {
            var writer = new DialoguePageWriter(client);
            PageRun run = await new PageLog(writer, TimeProvider.System).BeginRunAsync(CancellationToken.None);
            var files = new Dictionary<string, byte[]>(StringComparer.Ordinal);
            foreach (string name in Names)
            {
                byte[] question = Encoding.UTF8.GetBytes(name);
                (QueryResult asked, _) = await client.AskAsync(question, ReadConsistency.Linearizable);
                if (BitConverter.ToUInt64(asked.Answer.Span) != run.Number)
                {
                    return;
                }

                files[name] = asked.Answer[sizeof(ulong)..].ToArray();
            }

            await WorkAsync(client, writer, run, files);
        }
        catch (GraftException)
        {
            client.Mark("ProgramNotStarted");
        }
    }

    private async Task WorkAsync(
        MultiStepClient client,
        DialoguePageWriter writer,
        PageRun run,
        Dictionary<string, byte[]> files
    )
    {
        SeededRandom random = client.Random;
        int last = random.Next(3, 25);
        for (ulong number = 1; number <= (ulong)last; number++)
        {
            var longest = TimeSpan.FromMilliseconds(random.Chance(100) ? 500 : 10);
            await client.PauseAsync(random.Next(TimeSpan.Zero, longest));
            string name = Names[random.Next(0, 1)];
            uint before = (uint)(files[name].Length / Transaction.PageSize);
            uint size = before > 0 && random.Chance(600) ? before : (uint)random.Next(1, PagesMax);
            List<(uint Number, byte[] Page)> pages = [(1, Transaction.DrawFirstPage(random, size))];
            for (int left = random.Next(0, 8); left > 0 && size > 1; left--)
            {
                pages.Add(((uint)random.Next(2, (int)size), Transaction.DrawPage(random)));
            }

            for (uint page = 2; before == 0 && page <= size; page++)
            {
                pages.Add((page, Transaction.DrawPage(random)));
            }

            PageCommit commit = run.Begin(name, number, Transaction.PageSize, size);
            uint[] numbers = [.. pages.Select(static page => page.Number)];
            byte[] bytes = [.. pages.SelectMany(static page => page.Page)];
            if (random.Chance(80))
            {
                // The process exits in the middle of its transaction.
                if (
                    await commit.SendAsync(numbers, bytes, isLast: false) != PageOutcome.Done
                    || (random.Chance(500) && await commit.DropAsync() != PageOutcome.Done)
                )
                {
                    break;
                }

                continue;
            }

            PageOutcome outcome = await commit.SendAsync(numbers, bytes, isLast: true);
            Assert.True(outcome != PageOutcome.Refused, commit.Reason);
            if (outcome == PageOutcome.RunIsOver)
            {
                client.Mark("ProgramKilled");
                break;
            }

            files[name] = PlainPages.Write(files[name], size, Transaction.PageSize, pages);
            _told.Add(new Told(writer.LastName, name, files[name]));
            client.Mark("PagesCommitted");
        }

        if (random.Chance(300) && await run.EndAsync(default) == PageOutcome.Done)
        {
            client.Mark("ProgramEnded");
            PageCommit late = run.Begin(Names[0], ulong.MaxValue, Transaction.PageSize, 1);
            byte[] page = Transaction.DrawFirstPage(random, 1);
            Assert.Equal(PageOutcome.RunIsOver, await late.SendAsync(new uint[] { 1 }, page, isLast: true));
        }
    }

    private string? Judge(
        IReadOnlyList<(ReadOnlyMemory<byte> Command, ReadOnlyMemory<byte> Answer)> applied,
        Func<string, int?> placeOf
    )
    {
        var told = new Dictionary<int, Told>();
        foreach (Told each in _told)
        {
            if (placeOf(each.Command) is not { } place)
            {
                return $"what a program was told to be committed is in the log: {each.Command}";
            }

            told.Add(place, each);
        }

        var plain = new PlainPages();
        for (int place = 0; place < applied.Count; place++)
        {
            if (
                PageAnswer.Read(applied[place].Answer.Span).Verdict == PageVerdict.Done
                && PageCommand.TryRead(applied[place].Command) is { } command
            )
            {
                plain.Take(command);
            }

            if (told.TryGetValue(place, out Told? known) && !plain[known.Database].AsSpan().SequenceEqual(known.File))
            {
                return $"a program's file is the database in the log: {known.Database} behind {place}";
            }
        }

        Committed += told.Count;
        return null;
    }

    private sealed record Told(string Command, string Database, byte[] File);
}
