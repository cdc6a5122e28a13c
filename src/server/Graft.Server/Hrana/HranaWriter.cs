using Graft.Sqlite;

namespace Graft.Server;

/// <summary>Writes responses in one of Hrana's two encodings.</summary>
/// <param name="output">The destination.</param>
/// <param name="isSocket">
/// Whether to write for WebSocket, where each response is a separate message with a request id.
/// </param>
internal abstract class HranaWriter(PooledBufferWriter output, bool isSocket) : IDisposable
{
    /// <summary>The error for a statement that isn't run because the response can't hold more rows.</summary>
    internal const string Full =
        "the response has reached its size limit; request fewer rows at a time, or use a cursor";

    private const int BytesMax = SqlQuery.AnswerBytesCeiling;

    /// <summary>The output written so far.</summary>
    internal PooledBufferWriter Output => output;

    /// <summary>Whether the response has reached its size limit.</summary>
    internal bool IsFull => output.WrittenCount >= BytesMax;

    protected bool IsSocket => isSocket;

    /// <summary>The Content-Type of an HTTP response.</summary>
    internal abstract string ContentType { get; }

    /// <summary>Writes a single statement's result or error as a response.</summary>
    internal void WriteOutcome(HranaKind kind, StepOutcome outcome, int id)
    {
        if (outcome is { Error: null, Result: { } result })
        {
            BeginResponse(kind, id);
            WriteResult(result, outcome.WantsRows);
            EndResponse();
        }
        else
        {
            WriteError(outcome.Error!, id);
        }
    }

    /// <summary>Begins the body of a pipeline response. The individual responses follow.</summary>
    internal abstract void BeginPipeline();

    /// <summary>Ends the body of a pipeline response.</summary>
    /// <remarks>
    /// Never sends a <c>base_url</c>, because the Go and Rust clients keep using that URL long after the node is gone.
    /// </remarks>
    internal abstract void EndPipeline(string? baton);

    /// <summary>Begins a response. The caller then writes the fields that are specific to the request kind.</summary>
    internal abstract void BeginResponse(HranaKind kind, int id);

    internal abstract void EndResponse();

    /// <summary>Writes an error instead of a response.</summary>
    internal abstract void WriteError(HranaError error, int id);

    /// <summary>Writes an error as the whole body.</summary>
    internal abstract void WriteError(HranaError error);

    /// <summary>Writes the response to <c>hello</c>.</summary>
    internal abstract void WriteHello(HranaError? error);

    /// <summary>Begins the result of a batch. The caller then writes the steps.</summary>
    internal abstract void BeginSteps();

    internal abstract void WriteStep(int step, StepOutcome outcome);

    internal abstract void EndSteps();

    internal abstract void WriteDescription(SqlDescription description);

    internal abstract void WriteAutocommit(bool isAutocommit);

    /// <summary>Begins a list of cursor entries over WebSocket.</summary>
    internal abstract void BeginEntries();

    internal abstract void WriteEntry(in HranaEntry entry);

    internal abstract void EndEntries(bool isDone);

    /// <summary>
    /// Writes the first message of a cursor over HTTP. <see cref="WriteCursorEntry"/> writes the rest.
    /// </summary>
    internal abstract void WriteCursor(string? baton);

    internal abstract void WriteCursorEntry(in HranaEntry entry);

    public abstract void Dispose();

    protected abstract void WriteResult(SqlResult result, bool wantsRows);

    /// <summary>Returns a result's counters. The rowid is null without a changed row or an earlier insert.</summary>
    internal static (long Affected, long? RowId) ChangesOf(SqlResult result)
    {
        (long affected, long rowId) = result switch
        {
            SqlRows rows => (rows.RowsAffected, rows.LastRowId),
            SqlChange change => (change.RowsAffected, change.LastRowId),
            _ => (0, 0),
        };
        return (affected, affected != 0 || rowId != 0 ? rowId : null);
    }
}
