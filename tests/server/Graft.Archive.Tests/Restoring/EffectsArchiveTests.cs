using Graft.Consensus;
using Graft.Sqlite;
using Graft.Storage;

namespace Graft.Archive.Tests;

/// <summary>Tests restores and searches of a log that switches to effects replication.</summary>
public sealed class EffectsArchiveTests : IAsyncLifetime
{
    private const int PartBytes = 8 << 10;

    private readonly LedgerArchive _archive = new();
#pragma warning disable CA2213 // Disposed by _applied.
    private readonly SqliteStateMachine _leader = new(
        new SqliteOptions
        {
            Directory = "leader",
            Disk = new MemoryDisk(),
            Inline = true,
        }
    );
#pragma warning restore CA2213

    // The numbers that each entry's state must contain.
    private readonly List<int[]> _states =
    [
        [],
    ];
    private LogReplay _applied = null!;
    private ulong _executions;

    private enum Fate
    {
        Applied,
        WrongBase,
        NoSession,
        Aborted,
    }

    private int Last => _archive.Log.Count;

    public async ValueTask InitializeAsync()
    {
        _applied = await LogReplay.BeginAsync(_leader, new(Sample.Cluster, new(1), Sample.Group));
        _archive.Insert(1, 2);
        _states.AddRange([1], [1, 2]);
        await ExecuteAsync(_leader.SwitchCommand(onlyIfNew: false), minute: 3);
    }

    public async ValueTask DisposeAsync()
    {
        await _applied.DisposeAsync();
        _archive.Dispose();
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task Every_entry_restores_exactly_the_writes_that_took_effect_by_then()
    {
        await WriteAllKindsAsync();

        for (int entry = 2; entry <= Last; entry++)
        {
            Assert.Equal(_states[entry], await _archive.RestoreAsync(RestorePoint.After(new((ulong)entry))));
        }

        Assert.Equal([1, 2, 4, 8, 11], await _archive.RestoreAsync(RestorePoint.Newest));
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData(2, new[] { 1, 2 })]
    [InlineData(7, new[] { 1, 2, 4 })]
    [InlineData(8, new[] { 1, 2, 4, 8 })]
    public async Task A_time_restores_whole_writes(int minute, int[] numbers)
    {
        await WriteAllKindsAsync();

        Assert.Equal(numbers, await _archive.RestoreAsync(new(null, Sample.Noon.AddMinutes(minute).AddSeconds(1))));
    }

    [Fact]
    public async Task An_archive_that_ends_within_a_transfer_restores_the_state_and_time_before_it()
    {
        await InsertAsync(4);
        await InsertAsync(5, isLarge: true);
        _archive.Seal(1, Last - 2);

        Assert.Equal([1, 2, 4], await _archive.RestoreAsync(RestorePoint.Newest));
        Assert.Equal(Sample.Noon.AddMinutes(4), _archive.RestoredTime);
    }

    [Fact]
    public async Task A_search_finds_only_the_writes_that_took_effect()
    {
        await WriteAllKindsAsync();

        WriteSearchResult result = await SearchAsync("INSERT");

        Assert.Equal([2, 4, 8, 11], result.Writes.Select(static write => write.Time.Minute));
        Assert.Equal(4, result.Count);
        Assert.Empty(result.Warnings);
    }

    [Fact]
    public async Task A_search_says_if_it_cannot_tell_whether_a_write_took_effect()
    {
        await InsertAsync(4, Fate.WrongBase);
        _archive.Seal(Last, Last);

        WriteSearchResult result = await SearchAsync("n4");

        Assert.True(Assert.Single(result.Writes).IsUncertain);
        Assert.Contains(result.Warnings, static text =>
            text.Contains("may not have taken effect", StringComparison.Ordinal)
        );
    }

    [Fact]
    public async Task A_request_in_parts_is_found_at_the_entry_that_applied_it()
    {
        byte[] whole = InsertCommand(4, isLarge: false);
        await ExecuteAsync(CommandParts.EncodeBegin(whole.Length), 4);
        var begin = new LogIndex((ulong)Last);
        await ExecuteAsync(CommandParts.EncodePart(begin, 0, whole), 4);
        await ExecuteAsync(CommandParts.EncodeEnd(begin), 4, Fate.WrongBase);
        await ExecuteAsync(CommandParts.EncodeEnd(begin), 4);
        _archive.Seal(1, Last);

        Assert.Equal((ulong)Last, Assert.Single((await SearchAsync("n4")).Writes).Index);
        Assert.Equal([1, 2, 4], await _archive.RestoreAsync(RestorePoint.Newest));
    }

    private static byte[] InsertCommand(int number, bool isLarge) =>
        SqlWire.Encode(
            new SqlRequest([
                new($"INSERT INTO t VALUES ('n{number}')"),
                .. isLarge ? [new($"CREATE TABLE large{number} AS SELECT randomblob(20000)")] : (SqlStatement[])[],
            ])
        );

    private Task<WriteSearchResult> SearchAsync(string text) =>
        new WriteSearch(text, default).RunAsync(_archive.Source, new HastyTime(GroupSource.UploadPause), Sample.Token);

    // Each number is also the minute of its write.
    private async Task WriteAllKindsAsync()
    {
        await InsertAsync(4);
        await InsertAsync(5, Fate.WrongBase);
        await InsertAsync(6, Fate.Aborted, isLarge: true);
        _archive.Append(InsertCommand(7, isLarge: false), minute: 7);
        _states.Add(_states[^1]);
        await InsertAsync(8, isLarge: true);
        await ExecuteAsync([SqlFormat.Version, (byte)SqlCommandKind.Vacuum], minute: 9);
        await InsertAsync(10, Fate.NoSession, isLarge: true);
        await InsertAsync(11);
        await InsertAsync(12, Fate.NoSession);
        _archive.Seal(1, Last / 2);
        _archive.Tail((Last / 2) + 1, Last);
    }

    private async Task InsertAsync(int number, Fate fate = Fate.Applied, bool isLarge = false)
    {
        await ExecuteAsync(InsertCommand(number, isLarge), number, fate);
        _states[^1] = fate == Fate.Applied ? [.. _states[^1], number] : _states[^1];
    }

    private async Task ExecuteAsync(byte[] command, int minute, Fate fate = Fate.Applied)
    {
        await _applied.ApplyAsync(_archive.Log);
        (ExecutionId last, ExecutionId id) = (_leader.LastExecution, new(1, ++_executions));
        ExecutionId @base = fate == Fate.WrongBase ? new(1, 999) : last;
        DateTimeOffset time = Sample.Noon.AddMinutes(minute);
        long ticks = (time - DateTimeOffset.UnixEpoch).Ticks;
        await using ICommandExecutor executor = await ((IExecutingStateMachine)_leader).OpenExecutorAsync(
            last,
            PartBytes
        );
        await executor.RunAsync(() =>
        {
            Execution execution = executor.Execute(id, command, new(new((ulong)Last + 1), time, 0));
            byte[] buffer = new byte[PartBytes];
            int parts = 0;
            while (execution.Parts?.Read(buffer) is > 0 and int length)
            {
                var part = new EffectsPart(id, @base, parts++, buffer.AsMemory(0, length));
                Append(part.Size, payload => part.Write(ticks, payload));
            }

            ulong session = fate == Fate.NoSession ? 77UL : 0;
            var final = new EffectsEncoder(id, @base, last, parts, execution, command, session != 0, 1 << 20);
            if (fate != Fate.Aborted)
            {
                Append(final.SizeOf(0), payload =>
                    final.Write(0, new(WriteForm.Command, ticks, 0, session, 1, 0, 0), payload)
                );
            }
        });
    }

    private void Append(int size, Action<byte[]> write)
    {
        byte[] payload = new byte[size];
        write(payload);
        _archive.AppendPayload(payload);
        _states.Add(_states[^1]);
    }
}
