using Graft.Sqlite;

namespace Graft.Data;

/// <summary>Iterates over a command's results, fetching further chunks of large responses as needed.</summary>
/// <param name="parts">The responses, in order.</param>
internal sealed class ResultCursor(AnswerPart[] parts) : IAsyncDisposable
{
    // Limits the memory and time that metadata costs a caller who streams a large result.
    private const long ReadAheadBytesMax = 64 << 20;

    private static readonly SqlAnswer NoChunk = new([], 0, null);

    private Queue<SqlAnswer>? _ahead;
    private int _part = -1;
    private int _result;
    private SqlAnswer _chunk = NoChunk;
    private RemainingChunks? _rest;
    private readonly ChangedRows _changed = new();
    private BoundStatement? _statement;

    /// <summary>
    /// Whether the command includes a write. If so, cancellation is ignored and the whole response is read.
    /// </summary>
    internal bool HasWritten { get; } = Array.Exists(parts, static part => part.HasWritten);

    /// <summary>The rows of the current result. Null before the first result and after the last.</summary>
    internal ResultRows? Rows { get; private set; }

    /// <summary>The number of rows changed by the statements consumed so far, or −1 if none of them writes.</summary>
    internal int RowsAffected => _changed.Count;

    /// <summary>All rows, if the command is one query and its result has arrived whole; otherwise null.</summary>
    internal SqlRows? OnlyQuery =>
        parts is [{ Statements: [{ Text.Info.Kind: StatementKind.Read }], First.Results: [SqlRows rows], Rest: null }]
            ? rows
            : null;

    /// <summary>The changed rows, if the command is one write without rows or a counter; otherwise null.</summary>
    internal int? OnlyChange =>
        parts is [{ Statements: [{ Text.Info.Kind: StatementKind.Write, Changed: null }], Rest: null } only]
        && only.First.Results is [SqlChange { RowsAffected: <= int.MaxValue } change]
            ? (int)change.RowsAffected
            : null;

    /// <summary>The position of the current result among those that have columns.</summary>
    internal int ResultIndex { get; private set; } = -1;

    /// <summary>The statement of the current result.</summary>
    internal string Sql => _statement!.Text.Sql;

    /// <summary>Examines the values of the current result, without advancing.</summary>
    /// <param name="readsAhead">Whether to fetch the result's later chunks, which are kept for the reader.</param>
    internal async Task<ResultProfile> ProfileAsync(bool readsAhead)
    {
        var profile = new ResultProfile(Rows!.Columns);
        profile.Add(Rows.Chunk);
        bool mayContinue = readsAhead && _result == _chunk.Results.Count - 1;
        profile.IsSample = !readsAhead && _rest is not null;
        _ahead ??= new Queue<SqlAnswer>();
        while (mayContinue && _rest is not null && await FetchAsync(_rest, CancellationToken.None) is { } chunk)
        {
            _ahead.Enqueue(chunk);
            if (chunk.Results is [SqlRows more, ..])
            {
                profile.Add(more);
            }

            profile.IsPartial = profile.Size > ReadAheadBytesMax;
            mayContinue = chunk.Results is [SqlRows] && !profile.IsPartial;
        }

        return profile;
    }

    /// <summary>Advances to the next result that has columns.</summary>
    /// <exception cref="GraftSqlException">A statement failed.</exception>
    internal async Task<bool> NextResultAsync(CancellationToken cancellation)
    {
        await FinishAsync(cancellation);
        while (await NextStatementAsync(cancellation) is { } result)
        {
            if (result is SqlRows rows)
            {
                Rows = new ResultRows(rows, [.. rows.Columns.Select(static column => column.Name)]);
                ResultIndex++;
                return true;
            }

            Count(result);
        }

        return false;
    }

    /// <summary>Advances to the next row.</summary>
    /// <exception cref="GraftSqlException">The statement failed partway through its rows.</exception>
    internal async Task<bool> ReadAsync(CancellationToken cancellation)
    {
        while (Rows is { } rows)
        {
            if (rows.MoveNext())
            {
                return true;
            }

            if (!await ContinueAsync(cancellation))
            {
                await FinishAsync(cancellation, isKept: true);
                return false;
            }
        }

        return false;
    }

    /// <summary>Skips unread results so that their changed rows are counted. Does not fetch further chunks.</summary>
    internal async Task SkipBufferedAsync()
    {
        try
        {
            while (
                _rest is null
                && parts.Skip(_part + 1).All(static part => part.Rest is null)
                && await NextResultAsync(CancellationToken.None)
            ) { }
        }
        catch (GraftSqlException)
        {
            // The caller doesn't need these results.
        }
    }

    /// <summary>Cancels the wait for more rows. Called from another thread.</summary>
    internal void Cancel()
    {
        if (!HasWritten)
        {
            _rest?.Cancel();
        }
    }

    public async ValueTask DisposeAsync()
    {
        (Rows, _ahead) = (null, null);
        if (_rest is { } rest)
        {
            _rest = null;
            await rest.DisposeAsync();
        }

        foreach (AnswerPart part in parts[(_part + 1)..])
        {
            if (part.Rest is { } unread)
            {
                await unread.DisposeAsync();
            }
        }
    }

    // Skips the remaining rows of the current result, whose last chunk carries the count of changed rows.
    private async Task FinishAsync(CancellationToken cancellation, bool isKept = false)
    {
        if (Rows is not { } rows || rows.IsFinished)
        {
            Rows = isKept ? Rows : null;
            return;
        }

        while (await ContinueAsync(cancellation)) { }

        rows.End();
        Count(_chunk.Results[_result]);
        Rows = isKept ? rows : null;
    }

    // Each chunk after the first begins with the continuation of the previous chunk's last result.
    private async Task<bool> ContinueAsync(CancellationToken cancellation)
    {
        if (_result < _chunk.Results.Count - 1 || !await NextChunkAsync(cancellation))
        {
            return false;
        }

        _result = 0;
        if (_chunk.Results[0] is SqlRows more)
        {
            Rows!.ContinueWith(more);
            return true;
        }

        throw parts[_part].ErrorOf((SqlFailure)_chunk.Results[0]);
    }

    private async ValueTask<SqlResult?> NextStatementAsync(CancellationToken cancellation)
    {
        while (true)
        {
            if (_result + 1 < _chunk.Results.Count)
            {
                _result++;
                SqlResult result = _chunk.Results[_result];
                _statement = result.Item >= 0 ? parts[_part].Statements[result.Item] : null;
                return result is SqlFailure failure ? throw parts[_part].ErrorOf(failure) : result;
            }

            if (_part >= 0 && await NextChunkAsync(cancellation))
            {
                _result = 0;
                continue;
            }

            if (_part + 1 >= parts.Length)
            {
                return null;
            }

            _part++;
            (_chunk, _rest, _result) = (parts[_part].First, parts[_part].Rest, -1);
        }
    }

    private async Task<bool> NextChunkAsync(CancellationToken cancellation)
    {
        if (_rest is null)
        {
            return false;
        }

        SqlAnswer? chunk = _ahead is { Count: > 0 } ? _ahead.Dequeue() : await FetchAsync(_rest, cancellation);
        if (chunk is null)
        {
            await _rest.DisposeAsync();
            _rest = null;
            return false;
        }

        _chunk = chunk;
        return chunk.Refusal is { } refusal ? throw parts[_part].ErrorOf(refusal) : true;
    }

    private async ValueTask<SqlAnswer?> FetchAsync(RemainingChunks rest, CancellationToken cancellation)
    {
        try
        {
            return await rest.TakeAsync(HasWritten ? CancellationToken.None : cancellation);
        }
        catch (Exception exception) when (FailureMap.CanMap(exception))
        {
            throw FailureMap.Of(exception);
        }
    }

    private void Count(SqlResult result)
    {
        StatementInfo text = _statement!.Text.Info;
        if (text.Kind != StatementKind.Read && !(text.Kind == StatementKind.Pragma && result is SqlRows))
        {
            long rows = result is SqlRows changed ? changed.RowsAffected : ((SqlChange)result).RowsAffected;
            _changed.Add(rows);
            _statement.Changed?.Add(rows);
        }
    }
}
