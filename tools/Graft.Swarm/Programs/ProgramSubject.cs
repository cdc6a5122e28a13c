using System.Text;
using Graft.Consensus;
using Graft.Run.Files;
using Graft.Simulation.Nodes;

namespace Graft.Swarm;

/// <summary>
/// Simulates unmodified applications that run in succession on different nodes. Each starts with the file that the log
/// provides.
/// </summary>
/// <remarks>
/// Every commit that SQLite has confirmed, and every file that an application receives, must equal the database at that
/// log position byte for byte. Sometimes an application starts while another is still running, as after a lease
/// failure.
/// </remarks>
internal sealed class ProgramSubject
{
    private const string Name = "app.db";

    private static readonly byte[] Question = Encoding.UTF8.GetBytes(Name);

    private readonly List<(string Command, byte[] File)> _confirmedCommits = [];
    private readonly List<(int Length, byte[] File)> _receivedFiles = [];
    private long _signsOfLife;

    /// <summary>The number of transactions that SQLite has confirmed, as counted by <see cref="Judge"/>.</summary>
    internal int Confirmed { get; private set; }

    /// <summary>The number of applications started.</summary>
    internal int Started { get; private set; }

    internal Subject Subject =>
        new(Open, Draw, static _ => Question)
        {
            Opening = [PageCommand.BeginRun],
            Converse = RunAsync,
            Validate = Judge,
            CompareEvery = 8,
            BearsDiskErrors = true,
            HasGivenUp = static machine => ((ProgramMachine)machine).IsGivenUp,
        };

    private static ProgramMachine Open(SimulatedMachineContext place) =>
        new(
            new PageStateMachine(
                new PageOptions
                {
                    Directory = "/",
                    Disk = place.Disk,
                    Inline = true,
                    JournalBytesMax = 20_000,
                },
                place.Time
            )
        );

    // Commands that other clients send alongside the applications: occasionally a new run or the switch to the tree,
    // otherwise commands of runs that have ended.
    private static ReadOnlyMemory<byte> Draw(SeededRandom random)
    {
        if (random.Chance(5))
        {
            return PageCommand.BeginRun;
        }

        if (random.Chance(10))
        {
            return PageCommand.Switch;
        }

        ulong run = (ulong)random.Next(0, 40);
        if (random.Chance(100))
        {
            return PageCommand.EndRun(run);
        }

        byte[] page = new byte[ModelPage.Size];
        ModelPage.Write(1, random.NextUInt64() | 1, 1, page);
        int head = PageCommand.HeadSize(Name);
        byte[] late = new byte[head + PageSet.SizeMax(1, page.Length)];
        new PageCommand(PageCommandKind.Commit, run, Name, 0, 0, page.Length, 1, default).WriteHead(late);
        return late.AsMemory(0, head + PageSet.Write([1], page, late.AsSpan(head)));
    }

    private async Task RunAsync(MultiStepClient client)
    {
        SeededRandom random = client.Random;
        try
        {
            (_, bool hasEnded, _) = await AskAsync(client);
            long signs = _signsOfLife;
            if (!hasEnded)
            {
                await client.PauseAsync(TimeSpan.FromMilliseconds(random.Next(100, 1000)));
                if (signs != _signsOfLife && !random.Chance(30))
                {
                    return;
                }
            }

            var log = new DialoguePageWriter(client);
            PageRun run = await new PageLog(log, TimeProvider.System).BeginRunAsync(CancellationToken.None);
            (ulong last, _, byte[] file) = await AskAsync(client);
            if (last == run.Number)
            {
                await LiveAsync(client, run, log, file);
            }
        }
        catch (GraftException)
        {
            client.Mark("ProgramNotStarted");
        }
    }

    private async Task LiveAsync(MultiStepClient client, PageRun run, DialoguePageWriter log, byte[] file)
    {
        Started++;
        client.Mark(file.Length > 0 ? "ProgramStarted" : "ProgramStartedWithoutFile");
        var program = new ProgramWorld(client, run, Name, file, log, (command, contents) =>
            _confirmedCommits.Add((command, contents))
        );
        for (int left = client.Random.Next(1, 40); left > 0 && !program.IsOver; left--)
        {
            await program.WorkAsync(10);
            _signsOfLife++;
        }

        if (!program.IsOver && client.Random.Chance(700))
        {
            await program.EndAsync();
        }

        client.Mark(program.IsOver ? "ProgramKilled" : "ProgramEnded");
        if (client.Random.Chance(700))
        {
            await run.EndAsync(CancellationToken.None);
        }
    }

    private async Task<(ulong Run, bool HasEnded, byte[] File)> AskAsync(MultiStepClient client)
    {
        (QueryResult asked, int length) = await client.AskAsync(Question, ReadConsistency.Linearizable);
        (ulong Run, bool HasEnded, byte[] File) answer = ProgramMachine.Read(asked.Answer);
        _receivedFiles.Add((length, answer.File));
        return answer;
    }

    private string? Judge(
        IReadOnlyList<(ReadOnlyMemory<byte> Command, ReadOnlyMemory<byte> Answer)> applied,
        Func<string, int?> placeOf
    )
    {
        var expected = new List<(int Length, byte[] File, string What)>(
            _receivedFiles.Select(static given =>
                (given.Length, given.File, "an application's file must match the log")
            )
        );
        foreach ((string command, byte[] file) in _confirmedCommits)
        {
            if (placeOf(command) is not { } place)
            {
                return $"a commit that SQLite confirmed must be in the log: {command}";
            }

            expected.Add((place + 1, file, "a commit that SQLite confirmed must match the log"));
        }

        expected.Sort(static (one, other) => one.Length.CompareTo(other.Length));
        var plain = new PlainPages();
        int length = 0;
        foreach ((int until, byte[] file, string what) in expected)
        {
            for (; length < until; length++)
            {
                if (
                    PageAnswer.Read(applied[length].Answer.Span).Verdict == PageVerdict.Done
                    && PageCommand.TryRead(applied[length].Command) is { } taken
                )
                {
                    plain.Take(taken);
                }
            }

            if (!plain[Name].AsSpan().SequenceEqual(file))
            {
                return $"{what}: after {until} commands";
            }
        }

        Confirmed += _confirmedCommits.Count;
        return null;
    }
}
