using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Text;
using Graft.Consensus;
using Graft.Storage;
using Graft.Tests.Support;

namespace Graft.Run.Files.Tests;

/// <summary>One replica's state machine on its own disk, plus the bookkeeping that a node would do.</summary>
internal sealed class PageCopy : IAsyncDisposable
{
    private static readonly byte[] AppliedKey = [7];

    private readonly PageHistory _history;

    private PageCopy(PageHistory history, IDisk disk, long journalBytesMax)
    {
        _history = history;
        var options = new PageOptions
        {
            Directory = "/",
            Disk = disk,
            Inline = true,
            JournalBytesMax = journalBytesMax,
        };
        Machine = new PageStateMachine(options, new VirtualTime());
    }

    internal PageStateMachine Machine { get; }

    /// <summary>The number of commands committed.</summary>
    internal int Length { get; private set; }

    internal static async Task<PageCopy> OpenAsync(PageHistory history, IDisk disk, long journalBytesMax = 20_000)
    {
        var copy = new PageCopy(history, disk, journalBytesMax);
        IReadOnlyList<StateRow> rows = await copy.Machine.OpenAsync(
            new MachineContext(new ClusterId(1), new NodeId(1), GraftNode.DefaultGroup)
        );
        copy.Length = rows.Count == 0 ? 0 : (int)BinaryPrimitives.ReadUInt64LittleEndian(rows[0].Value!.Value.Span);
        Assert.Equal((ulong)copy.Length, copy.Machine.Durable.Value);
        await copy.CompareAsync();
        return copy;
    }

    public ValueTask DisposeAsync() => Machine.DisposeAsync();

    /// <summary>Applies the next commands of the history, in two batches with one commit.</summary>
    internal async Task ApplyAsync(int count)
    {
        int end = Length + count;
        while (Length < end)
        {
            // Like a node, commit before and after a command that stands alone.
            int together = Enumerable
                .Range(Length, end - Length)
                .TakeWhile(at => !Machine.StandsAlone(_history.Log[at].Command))
                .Count();
            count = Math.Max(together, 1);
            byte[][] first = await ApplyAsync(Length, count / 2);
            if (Machine.TryLeaveOpen())
            {
                // A node reuses these buffers for other entries, and the sender of a command may read its effect.
                Array.ForEach(first, static command => Array.Clear(command));
                await CompareAsync(Length + first.Length);
            }

            await ApplyAsync(Length + (count / 2), count - (count / 2));
            await CommitAsync(Length + count, replacesRows: false);
        }
    }

    /// <summary>Restores from a snapshot of another replica.</summary>
    internal async Task RestoreAsync(PageCopy other)
    {
        using var saved = new MemoryStream();
        using (IStateImage image = await other.Machine.CaptureAsync())
        {
            await image.WriteAsync(saved, TestContext.Current.CancellationToken);
        }

        saved.Position = 0;
        await Machine.RestoreAsync(saved);
        Assert.Equal(saved.Length, saved.Position);
        await CommitAsync(other.Length, replacesRows: true);
    }

    /// <summary>Compares the last run, every page and every file with the model.</summary>
    internal Task CompareAsync() => CompareAsync(Length);

    internal async Task<UInt128> DigestAsync()
    {
        using IStateDigest? digest = await Machine.BeginDigestAsync();
        return await digest!.ComputeAsync(TestContext.Current.CancellationToken);
    }

    private async Task CompareAsync(int length)
    {
        Assert.Equal(_history.RunAt(length), Machine.Run);
        foreach ((string name, ImmutableArray<byte[]> pages) in _history.StateAt(length))
        {
            ReadOnlyMemory<byte> answer = await Machine.QueryAsync(
                Encoding.UTF8.GetBytes(name),
                TestContext.Current.CancellationToken
            );
            byte[] expected = [.. pages.SelectMany(static page => page)];
            Assert.True(answer.Span[sizeof(ulong)..].SequenceEqual(expected), $"{name} behind {length} commands");
        }

        TreeModel.Compare(_history.TreeAt(length), Machine.Tree);
    }

    private async Task<byte[][]> ApplyAsync(int from, int count)
    {
        var batch = new CommandBatch();
        byte[][] commands = [.. Enumerable.Range(from, count).Select(at => _history.Log[at].Command.ToArray())];
        for (int i = 0; i < count; i++)
        {
            batch.Add(commands[i], new AppliedAt(new LogIndex((ulong)(from + i + 1)), DateTimeOffset.UnixEpoch, 0));
        }

        await Machine.ApplyAsync(batch);
        for (int i = 0; i < count; i++)
        {
            var answer = PageAnswer.Read(batch.AnswerAt(i).Span);
            Assert.True(_history.Log[from + i].Verdict == answer.Verdict, $"command {from + i}: {answer}");
        }

        return commands;
    }

    private async Task CommitAsync(int length, bool replacesRows)
    {
        byte[] applied = new byte[sizeof(ulong)];
        BinaryPrimitives.WriteInt64LittleEndian(applied, length);
        var last = new EntryId(new Term(1), new LogIndex((ulong)length));
        await Machine.CommitAsync(new StateCommit(last, [new StateRow(AppliedKey, applied)], replacesRows));
        Length = length;
    }
}
