using System.Buffers;
using System.IO.Pipelines;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>
/// Writes a response as NDJSON: a header line for each result, then its rows, and a final end marker.
/// </summary>
/// <remarks>
/// <code>
/// {"item":0,"columns":["id","name"],"types":["integer","text"]}
/// [1,"fiona"]
/// {"item":1,"last_insert_id":2,"rows_affected":1}
/// {"item":2,"error":"no such table: foo","code":1}
/// {"end":true,"level":"linearizable","index":17}
/// </code>
/// A response without the end marker was truncated.
/// </remarks>
/// <param name="output">The destination.</param>
/// <param name="form">The response format.</param>
internal sealed class LineWriter(PipeWriter output, AnswerForm form)
{
    // Roughly the number of bytes that a connection accepts in one flush without blocking.
    private const int FlushBytes = 64 << 10;

    /// <param name="answer">The request's results.</param>
    /// <param name="level">The consistency level of a read, or null for a write.</param>
    /// <param name="index">The log index of a write, or the applied index that a read saw.</param>
    /// <param name="cancellation">Canceled when the client disconnects.</param>
    internal Task WriteAsync(SqlAnswer answer, string? level, ulong index, CancellationToken cancellation) =>
        WriteAsync(new[] { answer }.ToAsyncEnumerable(), level, index, cancellation);

    /// <summary>
    /// Streams a result that arrives in chunks. Chunks aren't retained, and the output is flushed about every 64 KiB,
    /// so a slow client delays the reading of further chunks.
    /// </summary>
    /// <param name="chunks">The chunks of one result. See <see cref="SqliteStateMachine.StreamAsync"/>.</param>
    /// <param name="level">The consistency level of a read, or null for a write.</param>
    /// <param name="index">The log index of a write, or the applied index that a read saw.</param>
    /// <param name="cancellation">Canceled when the client disconnects.</param>
    internal async Task WriteAsync(
        IAsyncEnumerable<SqlAnswer> chunks,
        string? level,
        ulong index,
        CancellationToken cancellation
    )
    {
        SqlFailure? refusal = null;
        RowShape? shape = null;
        try
        {
            await foreach (SqlAnswer chunk in chunks.WithCancellation(cancellation))
            {
                refusal = chunk.Refusal;
                for (int i = 0; i < chunk.Results.Count; i++)
                {
                    // A chunk's first result continues the rows that the previous chunk ended with.
                    shape =
                        i == 0 && shape is not null && chunk.Results[0] is SqlRows
                            ? shape
                            : WriteHead(chunk.Results[i], isRolledBack: i >= chunk.RolledBackFrom);
                    await WriteRowsAsync(chunk.Results[i], shape, cancellation);
                }
            }
        }
        catch (InsufficientMemoryException) when (level is not null)
        {
            refusal = MemoryErrors.Query;
        }

        Line(json =>
        {
            json.BeginObject();
            json.Name("end");
            json.Boolean(true);
            if (refusal is not null)
            {
                json.Name("error");
                json.Text(refusal.Message);
            }

            if (level is not null)
            {
                json.Name("level");
                json.Text(level);
            }

            json.Name("index");
            json.Number(index);
            json.EndObject();
        });
        await output.FlushAsync(cancellation);
    }

    private RowShape? WriteHead(SqlResult result, bool isRolledBack)
    {
        RowShape? shape = result is SqlRows some ? RowShape.Of(some, form) : null;
        Line(json => WriteHead(json, result, shape, isRolledBack));
        return shape;
    }

    private async Task WriteRowsAsync(SqlResult result, RowShape? shape, CancellationToken cancellation)
    {
        if (result is not SqlRows rows || shape is null)
        {
            return;
        }

        for (int i = 0; i < rows.Count; i++)
        {
            if (IsLarge(rows[i]))
            {
                // The connection would buffer the whole row, outside the memory budget.
                using var row = new PooledBufferWriter();
                shape.WriteRow(new GoJson(row), rows[i]);
                await row.SendAsync(output, cancellation);
            }
            else
            {
                shape.WriteRow(new GoJson(output), rows[i]);
            }

            output.Write("\n"u8);
            if (output.UnflushedBytes >= FlushBytes)
            {
                await output.FlushAsync(cancellation);
            }
        }
    }

    private static bool IsLarge(ReadOnlySpan<SqlValue> row)
    {
        long bytes = 0;
        foreach (SqlValue value in row)
        {
            bytes += value.Kind is SqlValueKind.Text or SqlValueKind.Blob ? value.Bytes.Length : 0;
        }

        return bytes > FlushBytes;
    }

    private static void WriteHead(GoJson json, SqlResult result, RowShape? shape, bool isRolledBack)
    {
        json.BeginObject();
        json.Name("item");
        json.Number((long)result.Item);
        shape?.WriteHead(json);
        switch (result)
        {
            case SqlFailure failure:
                json.Name("error");
                json.Text(failure.Message);
                json.Name("code");
                json.Number((long)failure.Code);
                break;
            case SqlChange change when !isRolledBack:
                json.Name("last_insert_id");
                json.Number(change.LastRowId);
                json.Name("rows_affected");
                json.Number(change.RowsAffected);
                break;
        }

        AnswerWriter.WriteRolledBack(json, isRolledBack);
        json.EndObject();
    }

    private void Line(Action<GoJson> write)
    {
        write(new GoJson(output));
        output.Write("\n"u8);
    }
}
