namespace Graft.Sqlite;

/// <summary>
/// The subscriber's side of the stream of row changes. Reads one page at a time from any node, which keeps no state for
/// the subscriber except during a copy. Not thread-safe.
/// </summary>
internal sealed class ChangeSubscription : IAsyncDisposable
{
    private readonly ChangeStreamOptions _options;
    private readonly ChangeTransport _transport;
    private ChangeDecoder _decoder = new();

    // The position to read after; null if the stream starts, or restarts with a copy, at the newest position.
    private long? _next;

    // The last page of the running copy.
    private ChangePage? _copy;

    // The scope of the pages that were returned; null before the first page.
    private long? _scope;
    private bool _hasStarted;
    private bool _wasIdle;

    /// <exception cref="ArgumentOutOfRangeException">The start position is negative.</exception>
    internal ChangeSubscription(ChangeStreamOptions options, ChangeTransport transport)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(options.From ?? 0, nameof(options));
        (_options, _transport, _next) = (options with { Tables = [.. options.Tables] }, transport, options.From);
        Position = options.From > 0 ? options.From : null;
        Start = options.From;
    }

    /// <summary>The requested start position. The first page replaces 0 with the position that it stood for.</summary>
    internal long? Start { get; private set; }

    /// <summary>
    /// The position from which a new subscription continues after the transactions that were returned completely. It
    /// also advances over the changes of other tables. Null before the first page and during a copy.
    /// </summary>
    internal long? Position { get; private set; }

    /// <summary>Whether the last page ended inside a transaction or a copy.</summary>
    internal bool IsInTransaction => _decoder.IsInTransaction;

    /// <summary>Whether the last page ended with the node's newest change.</summary>
    internal bool IsCaughtUp { get; private set; }

    /// <summary>Whether the last page was part of a copy that has more pages.</summary>
    internal bool IsCopying => _copy is not null;

    private bool ChecksTables => !_hasStarted && !_options.AllowsMissingTables;

    /// <summary>Releases the version that an unfinished copy has pinned.</summary>
    public async ValueTask DisposeAsync()
    {
        (ChangePage? copy, _copy) = (_copy, null);
        if (copy is null)
        {
            return;
        }

        try
        {
            var end = new ChangeQuery(ChangeQueryKind.EndCopy, []) { CopyId = copy.CopyId };
            await SendAsync(end, ReadConsistency.LocalAt(copy.Node), CancellationToken.None);
        }
        catch (Exception exception) when (exception is GraftException or ObjectDisposedException)
        {
            // The node also ends a copy that nobody reads.
        }
    }

    /// <summary>
    /// Returns the next page, which may be empty. After an exception, the next call continues at the same place, or
    /// restarts an unfinished copy.
    /// </summary>
    /// <param name="wait">How long to wait for a change. The first call never waits.</param>
    /// <param name="cancellation">Cancels the call.</param>
    /// <exception cref="ChangeStreamException">The stream can't start or continue.</exception>
    internal async ValueTask<IReadOnlyList<RowChange>> NextAsync(TimeSpan wait, CancellationToken cancellation)
    {
        bool isCopy = _next is null && _options.IncludeRows;
        bool beginsCopy = isCopy && _copy is null;
        ChangePage page = isCopy ? await CopyAsync(cancellation) : await ReadAsync(wait, cancellation);
        if (beginsCopy || _scope is null)
        {
            _scope = page.Scope;
        }
        else if (!isCopy && page.Scope != _scope && !FollowPermissions(page.Scope))
        {
            (IsCaughtUp, _wasIdle) = (false, false);
            return [];
        }

        Start = Start == 0 ? page.Start : Start;
        var changes = new List<RowChange>();
        foreach (ChangePart part in page.Parts)
        {
            _decoder.Decode(part, changes);
        }

        (_hasStarted, _wasIdle, IsCaughtUp) = (true, page.IsCaughtUp && page.Parts.Count == 0, page.IsCaughtUp);
        if (isCopy && page.Committed == 0)
        {
            _copy = page;
            return changes;
        }

        (_next, Position) = (page.Next, page.Committed == 0 ? Position : page.Committed);
        if (!isCopy && _options.IncludeRows && changes.FindIndex(NeedsCopy) is >= 0 and var reset)
        {
            // The copy replaces the reset's whole transaction. That commit must not become a resume point.
            long position = changes[reset].Position;
            changes.RemoveAll(change => change.Position >= position);
            (_next, Position, IsCaughtUp) = (null, null, false);
        }

        return changes;
    }

    /// <summary>Keeps the node from abandoning the running copy while the caller works through a page.</summary>
    internal async ValueTask KeepCopyAsync(CancellationToken cancellation)
    {
        try
        {
            if (_copy is { } copy)
            {
                var keep = new ChangeQuery(ChangeQueryKind.KeepCopy, []) { CopyId = copy.CopyId };
                _copy = await SendAsync(keep, ReadConsistency.LocalAt(copy.Node), cancellation);
            }
        }
        catch (GraftException)
        {
            // If the copy is lost, reading its next page fails.
        }
    }

    private static bool NeedsCopy(RowChange change) =>
        change.Kind == RowChangeKind.Reset || change.AlterMode == AlterMode.LegacyWithForeignKeys;

    // Returns whether the page with the new scope continues the stream. One transaction must not be filtered in two
    // ways, because a page may begin in the middle of a record.
    private bool FollowPermissions(long scope)
    {
        if (_options.IncludeRows)
        {
            // The subscriber lacks the rows of a granted table, and would keep stale rows of a revoked one.
            (_next, Position) = (null, null);
            return false;
        }

        if (IsInTransaction)
        {
            throw ChangeErrors.PermissionsChanged;
        }

        bool isBetweenTransactions = _next == Position;
        (_scope, _next) = (scope, Position);
        return isBetweenTransactions;
    }

    private async ValueTask<ChangePage> ReadAsync(TimeSpan wait, CancellationToken cancellation)
    {
        var query = new ChangeQuery(_next is null ? ChangeQueryKind.Newest : ChangeQueryKind.Changes, _options.Tables)
        {
            After = _next ?? 0,
            Wait = _hasStarted ? TimeSpan.FromTicks(Math.Clamp(wait.Ticks, 0, ChangeQuery.WaitMax.Ticks)) : default,
            ChecksTables = ChecksTables,
        };

        // A node that is cut off looks idle. A linearizable read makes such a node fail, so that the subscriber moves.
        if (_hasStarted && !_wasIdle)
        {
            try
            {
                return await SendAsync(query, ReadConsistency.Local, cancellation);
            }
            catch (ChangeStreamException)
            {
                // A lagging node may not have reached the position, the setting or the permission yet.
            }
        }

        return await SendAsync(query, ReadConsistency.Linearizable, cancellation);
    }

    private ValueTask<ChangePage> CopyAsync(CancellationToken cancellation)
    {
        // If this page fails, the next call begins a new copy.
        (ChangePage? last, _copy) = (_copy, null);
        if (last is not null)
        {
            var next = new ChangeQuery(ChangeQueryKind.ContinueCopy, []) { CopyId = last.CopyId };
            return SendAsync(next, ReadConsistency.LocalAt(last.Node), cancellation);
        }

        _decoder = new ChangeDecoder();
        var begin = new ChangeQuery(ChangeQueryKind.BeginCopy, _options.Tables) { ChecksTables = ChecksTables };
        return SendAsync(begin, ReadConsistency.Linearizable, cancellation);
    }

    private async ValueTask<ChangePage> SendAsync(
        ChangeQuery query,
        ReadConsistency consistency,
        CancellationToken cancellation
    ) => ChangePage.Decode(await _transport(query.Encode(_options.User), consistency, query.Wait, cancellation));
}
