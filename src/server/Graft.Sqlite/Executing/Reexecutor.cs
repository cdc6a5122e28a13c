using Graft.Consensus;
using Graft.Pages;
using Graft.Storage;

namespace Graft.Sqlite;

/// <summary>
/// Shows an observer what the commands of a replay did under effects replication, where applying an entry runs no SQL.
/// Each logged command is executed again on a private overlay (docs/internals/sqlite-effects.md, "Evidence for an
/// undo").
/// </summary>
/// <remarks>
/// The replayed database changes only through the logged effects. The observer is told of every entry whose second
/// execution doesn't reproduce them.
/// </remarks>
/// <param name="observer">The observer.</param>
/// <param name="pin">Pins the newest committed version.</param>
/// <param name="createHost">
/// Creates the host of an executor that reads the versions which a function returns, and reports to an observer.
/// </param>
internal sealed class Reexecutor(
    IWriterObserver observer,
    Func<ExecutorPin> pin,
    Func<Func<ExecutorPin>, IWriterObserver, ExecutorHost> createHost
) : IAsyncDisposable
{
    private const int PartBytes = 64 << 10;

    // The newest rule set under which a node of release 0.5.0 can lead.
    private const int RulesOf050 = 6;

    private byte[]? _discardedPart;
    private OverlayExecutor? _executor;
    private ExecutionId _lastApplied;
    private ExecutionId _lastExecuted;
    private ExecutorPin? _before;
    private AppliedAt _at;

    // A copy of the entry, if its row changes were abandoned although the leader may have stored them.
    private AppliedEffects? _retry;

    /// <summary>Receives the parts that precede an entry.</summary>
    internal LoggedCommit Commit { get; } = new();

    /// <summary>Observes an entry whose effects are about to be applied.</summary>
    /// <returns>Whether the effects must be committed before the next entry.</returns>
    internal async ValueTask<bool> ObserveAsync(AppliedEffects applied)
    {
        (ExecutionId previous, _lastApplied, _at) = (_lastApplied, applied.Id, applied.At);
        applied = applied with { Command = Commit.Expand(applied.Command) };
        if (!observer.Observes(_at.Index))
        {
            return false;
        }

        (PageChange change, ReplacementCause cause, bool changesSettings) = Describe(applied.Effects.Span);

        // The leader may have refused the command because executing it crashed the process.
        if (change == PageChange.None && SqlAnswerCodec.FindFailure(applied.Result) is { Item: SqlFailure.OfRequest })
        {
            return true;
        }

        // Settings, statistics and the chunks of an uploaded database don't change a client's rows.
        if (
            changesSettings
            || applied.Command.IsEmpty
            || SqlCommandCodec.PeekKind(applied.Command) == SqlCommandKind.Optimize
        )
        {
            await CloseAsync();
            Report(cause);
            return true;
        }

        // A leader that is short of disk space abandons row changes, and then lists none of their tables.
        bool abandonsChanges = SqlEffects.Read(applied.Effects.Span).HasUnlistedChanges();
        _retry = abandonsChanges ? Copy(applied) : null;
        _before = pin();
        string? failure =
            previous != default && previous != _before.Value.Last
                ? "the replay had not committed the preceding entry"
                : await ExecuteAsync(applied, observer, abandonsChanges);
        if (failure is not null)
        {
            await MissAsync(failure);
        }

        return true;
    }

    /// <summary>Compares the last execution with the logged effects. Call after each commit.</summary>
    internal async ValueTask VerifyAsync()
    {
        if (_before is null)
        {
            return;
        }

        ExecutorPin after = pin();
        using IDisposable lease = after.Lease;
        if (HasSamePages(after.Pages))
        {
            Unpin();
        }
        else if (
            FreePages.AreAllThatDiffer(after.Pages, _executor!.Pages) || await MatchesWithChangesAsync(after.Pages)
        )
        {
            // SQLite may skip writing a page that it frees, unless its cache has spilled the page already
            // (sqlite3PagerDontWrite in pager.c). The next execution must start from the logged bytes.
            await CloseAsync();
        }
        else
        {
            await MissAsync("its command changed other pages than on the leader");
        }
    }

    public ValueTask DisposeAsync() => CloseAsync();

    private static (PageChange Change, ReplacementCause Cause, bool ChangesSettings) Describe(ReadOnlySpan<byte> bytes)
    {
        var effects = SqlEffects.Read(bytes);
        return (effects.Change, effects.Cause, effects.ChangesSettings);
    }

    private static AppliedEffects Copy(AppliedEffects applied) =>
        new(applied.Id, applied.At, applied.Effects.ToArray(), applied.Result.ToArray(), applied.Command.ToArray());

    // If a 0.5.0 leader committed a transaction without a replay, it set the flag relative to the last call's response,
    // which the log doesn't contain. The state is the last part of a result.
    private static ReadOnlySpan<byte> WithoutUnchangedFlag(ReadOnlyMemory<byte> result) =>
        SqlAnswerCodec.Decode(result).Connection is { IsUnchanged: true } state
            ? (byte[])[.. result.Span[..^state.Size], .. (state with { IsUnchanged = false }).Encode()]
            : result.Span;

    private bool HasSamePages(IPageSource logged) =>
        _executor!.Pages.PageCount == logged.PageCount && _executor.Pages.Checksum == logged.Checksum;

    // The leader also lists no tables if there are too many. Row changes are stored after the client's statements have
    // run, so the observer has already seen the rows that this execution writes.
    private async ValueTask<bool> MatchesWithChangesAsync(IPageSource logged)
    {
        if (_retry is not { } applied)
        {
            return false;
        }

        await CloseExecutorAsync();
        _lastExecuted = _before!.Value.Last;
        return await ExecuteAsync(applied, new SilentObserver(), abandonsChanges: false) is null
            && (HasSamePages(logged) || FreePages.AreAllThatDiffer(logged, _executor!.Pages));
    }

    private void Report(ReplacementCause cause)
    {
        if (cause == ReplacementCause.Load)
        {
            observer.BeginEntry(_at.Index, []);
            observer.Loaded();
        }
        else if (cause == ReplacementCause.Vacuum)
        {
            observer.BeginEntry(_at.Index, []);
            observer.Vacuumed();
        }
    }

    // Returns why the execution proves nothing, or null if its result is the logged one.
    private async ValueTask<string?> ExecuteAsync(AppliedEffects applied, IWriterObserver target, bool abandonsChanges)
    {
        try
        {
            OverlayExecutor executor = _executor ??= new(createHost(Lend, target), Lend, _lastExecuted, PartBytes);
            executor.RecordedUuidSeed = SqlEffects.Read(applied.Effects.Span).Uuids;
            executor.AbandonsChanges = abandonsChanges;
            Execution execution = default;
            await executor.RunAsync(() =>
            {
                execution = executor.Execute(applied.Id, applied.Command, applied.At);
                while (execution.Parts?.Read(_discardedPart ??= new byte[PartBytes]) > 0) { }
            });
            _lastExecuted = applied.Id;
            bool isSame =
                applied.Result.Span.SequenceEqual(execution.Result.Span)
                || applied.Result.Span.SequenceEqual(execution.BriefResult.Span)
                || (
                    executor.Rules.Number <= RulesOf050
                    && WithoutUnchangedFlag(applied.Result).SequenceEqual(WithoutUnchangedFlag(execution.Result))
                );
            return isSame && !execution.EndsExecutor ? null : "its command had another result than on the leader";
        }
        catch (SqliteLibraryException missing)
        {
            return $"it needs the nodes' SQLite library ({missing.RequiredEngine ?? missing.Message})";
        }
        catch (RejectedException rejected) when (rejected.Reason == RejectReason.DiskFull)
        {
            return "the temporary directory is full";
        }
        catch (Exception failure) when (failure is RejectedException or SqliteException or DiskException or IOException)
        {
            return failure.Message.TrimEnd('.');
        }
    }

    // The version must outlive the executor's work, because the comparison reads the overlay. Its own tag may name an
    // entry that changed nothing and wasn't executed.
    private ExecutorPin Lend() => new(_before!.Value.Pages, Stream.Null, _lastExecuted);

    private async ValueTask MissAsync(string reason)
    {
        if (_executor?.Extensions.Missing is [_, ..] missing)
        {
            observer.MissedWithout(_at.Index, reason, missing);
        }
        else
        {
            observer.Missed(_at.Index, reason);
        }

        await CloseAsync();
    }

    private async ValueTask CloseAsync()
    {
        await CloseExecutorAsync();
        Unpin();
    }

    private async ValueTask CloseExecutorAsync()
    {
        if (_executor is { } executor)
        {
            _executor = null;
            await executor.DisposeAsync();
        }
    }

    private void Unpin()
    {
        _before?.Lease.Dispose();
        (_before, _retry) = (null, null);
    }

    // An executor without any observer would apply the checks of a leader.
    private sealed class SilentObserver : IWriterObserver
    {
        public bool Observes(LogIndex index) => true;

        public void Missed(LogIndex index, string reason) { }

        public bool BeginEntry(LogIndex index, IReadOnlyList<SchemaObject> schema) => false;

        public void Compiled(AuthorizerAction action, ReadOnlySpan<byte> table, ReadOnlySpan<byte> column) { }

        public void RowChanged(AuthorizerAction action, ReadOnlySpan<byte> table, long rowId) { }

        public void SchemaChanged(IReadOnlyList<SchemaObject> schema) { }

        public void Loaded() { }

        public void Vacuumed() { }
    }
}
