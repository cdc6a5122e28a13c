using Graft.Consensus;
using Graft.Testing;

namespace Graft.Coordination.Tests;

/// <summary>
/// Compares the encoding of each command and of a snapshot with <c>stored-bytes.txt</c>. Once the format is released
/// (<see cref="CoordinationFormat.ReleasedAs"/>), the file may only gain lines for new commands.
/// </summary>
public sealed class StoredBytesTests
{
    private static readonly DateTimeOffset Noon = new(2026, 1, 1, 12, 0, 0, TimeSpan.Zero);

    private static string StoredPath =>
        Path.Combine(SourceTree.Root, "tests", "library", "Graft.Coordination.Tests", "stored-bytes.txt");

    [Fact]
    public async Task The_encoding_of_commands_and_snapshots_is_unchanged()
    {
        string[] stored = File.Exists(StoredPath) ? await ReadAsync() : [];

        string[] written = await WriteAllAsync();

        bool mayChange = CoordinationFormat.ReleasedAs is null;
        if (mayChange && !written.SequenceEqual(stored) && Environment.GetEnvironmentVariable("GRAFT_REWRITE") == "1")
        {
            // Fail, so that a rewrite cannot be mistaken for a passing run.
            await File.WriteAllLinesAsync(StoredPath, written, TestContext.Current.CancellationToken);
            Assert.Fail($"{StoredPath} was written anew. Read the difference.");
        }

        Assert.True(
            written.SequenceEqual(stored),
            mayChange
                ? "stored-bytes.txt has others. They aren't released: GRAFT_REWRITE=1 writes it anew."
                : $"Logs have these bytes since {CoordinationFormat.ReleasedAs}. Add a new kind instead."
        );
    }

    [Fact]
    public async Task Replaying_the_stored_log_produces_the_stored_snapshot()
    {
        (string Name, byte[] Bytes)[] stored =
        [
            .. (await ReadAsync())
                .Select(static line => line.Split(": "))
                .Select(static parts => (parts[0], Convert.FromHexString(parts[1]))),
        ];
        CoordinationMachine replayed = CoordinationGroup.NewMachine();
        CoordinationMachine restored = CoordinationGroup.NewMachine();

        for (int i = 0; i < stored.Length - 1; i++)
        {
            await ApplyAsync(replayed, stored[i].Bytes, i);
        }

        await restored.RestoreAsync(new MemoryStream(stored[^1].Bytes));

        Assert.Equal(Convert.ToHexString(stored[^1].Bytes), await CaptureAsync(replayed));
        Assert.Equal(Convert.ToHexString(stored[^1].Bytes), await CaptureAsync(restored));
    }

    private static Task<string[]> ReadAsync() =>
        File.ReadAllLinesAsync(StoredPath, TestContext.Current.CancellationToken);

    // One scenario that covers every command and field.
    private static async Task<string[]> WriteAllAsync()
    {
        CoordinationMachine machine = CoordinationGroup.NewMachine();
        List<string> lines = [];
        async Task<ReadOnlyMemory<byte>> AddAsync(string name, ReadOnlyMemory<byte> command)
        {
            lines.Add($"{name}: {Convert.ToHexString(command.Span)}");
            return await ApplyAsync(machine, command, lines.Count - 1);
        }

        await AddAsync("time", CoordinationMachine.Tick);
        var open = new LockCommand
        {
            Operation = LockOperation.Open,
            Name = "web-1",
            Lease = TimeSpan.FromSeconds(10),
        };
        ulong owner = LockResponse.Read((await AddAsync("lock open", open.Encode())).Span).Owner;
        ulong other = LockResponse.Read((await AddAsync("lock open other", open.Encode())).Span).Owner;
        LockCommand Say(LockOperation operation, ulong by) =>
            new()
            {
                Operation = operation,
                Owner = by,
                Heard = 2,
            };
        LockCommand acquire = Say(LockOperation.Acquire, owner) with
        {
            Ticket = 1,
            Key = new LockKey(false, "invoice"),
            Places = 1,
            Waits = true,
        };
        await AddAsync("lock acquire", acquire.Encode());
        await AddAsync(
            "lock acquire place",
            (acquire with { Ticket = 2, Key = new LockKey(true, "pool"), Places = 300, Waits = false }).Encode()
        );
        await AddAsync("lock acquire other", (acquire with { Owner = other }).Encode());
        await AddAsync("lock renew", Say(LockOperation.Renew, owner).Encode());
        LockCommand release = Say(LockOperation.Release, owner) with { Ticket = 2, IsUnsettled = true };
        await AddAsync("lock release", release.Encode());
        await AddAsync("lock cease", (release with { IsUnsettled = false, KeepsHeld = true }).Encode());
        await AddAsync("lock expire", Say(LockOperation.Expire, other).Encode());
        ulong last = LockResponse.Read((await AddAsync("lock open last", open.Encode())).Span).Owner;
        await AddAsync("lock close", Say(LockOperation.Close, last).Encode());

        var write = new MapWrite();
        write.Set("tea", [1, 2, 3], default, null);
        write.Set("milk", [4], new EntryTtl(TimeSpan.TicksPerHour, Noon.AddDays(1).Ticks, TimeSpan.TicksPerMinute), 0);
        write.Remove("toast", null);
        write.Check("bread", 0);
        await AddAsync("map write", write.Encode("stock", new MapLimits(1000, 1 << 20, Evicts: true)));
        await AddAsync("map refresh", MapRefresh.Encode("stock", [("milk", TimeSpan.FromMilliseconds(5))]));

        var said = new ScheduleCommand(ScheduleStep.Defined, new FencingNumber(7), "clean", "every 01:00:00");
        await AddAsync("schedule defined", said.Encode());
        await AddAsync(
            "schedule began",
            (said with { Step = ScheduleStep.Began, Text = "", Due = Noon, Missed = 2, Node = ulong.MaxValue }).Encode()
        );
        await AddAsync("schedule ended", (said with { Step = ScheduleStep.Ended, Text = "It failed." }).Encode());
        return [.. lines, $"snapshot: {await CaptureAsync(machine)}"];
    }

    private static async Task<ReadOnlyMemory<byte>> ApplyAsync(
        CoordinationMachine machine,
        ReadOnlyMemory<byte> command,
        int position
    )
    {
        var batch = new CommandBatch();
        var at = new AppliedAt(
            new LogIndex((ulong)position + 1),
            Noon.AddSeconds(position),
            Seed: ulong.MaxValue - (ulong)position
        );
        batch.Add(command, at);
        await machine.ApplyAsync(batch);
        return batch.AnswerAt(0);
    }

    private static async Task<string> CaptureAsync(CoordinationMachine machine)
    {
        using var snapshot = new MemoryStream();
        using IStateImage image = await machine.CaptureAsync();
        await image.WriteAsync(snapshot, TestContext.Current.CancellationToken);
        return Convert.ToHexString(snapshot.ToArray());
    }
}
