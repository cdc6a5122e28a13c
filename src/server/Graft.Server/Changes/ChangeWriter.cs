using System.Buffers;
using System.Text;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>Formats one subscriber's row changes as JSON lines or as server-sent events.</summary>
/// <remarks>
/// An event has an ID only if a client that reconnects with that ID misses nothing and receives nothing twice. The rows
/// of a copy have none, so an interrupted copy starts again with a reset.
/// </remarks>
/// <param name="isEventStream">Whether to write server-sent events.</param>
/// <param name="typing">The encoding of values.</param>
/// <param name="includesRows">Whether each reset begins a copy.</param>
/// <param name="start">Where the subscriber resumes; the default value for a new subscriber.</param>
internal sealed class ChangeWriter(bool isEventStream, ValueEncoding typing, bool includesRows, ChangeEventId start)
{
    // The position before the current transaction; zero if resuming inside that transaction wouldn't be exact.
    private long _position = start.Position;
    private long _toSkip = start.Count;
    private long _transaction = start.Transaction;
    private long _count;

    /// <summary>
    /// Whether a reconnecting client would receive the same changes of a transaction. False if they depend on
    /// permissions, which may change in between.
    /// </summary>
    internal bool IsRepeatable { get; set; } = true;

    internal void WriteStart(IBufferWriter<byte> output)
    {
        if (isEventStream)
        {
            // Each stream starts with an empty ID buffer, which the first blank line copies to the client's last event
            // ID (https://html.spec.whatwg.org/multipage/server-sent-events.html, section 9.2.6).
            string id = _position > 0 ? $"id: {new ChangeEventId(_position, _toSkip, _transaction)}\n" : "";
            Encoding.UTF8.GetBytes($"{EventSourceRetry.RetryField}{id}\n", output);
        }
    }

    internal void Write(IBufferWriter<byte> output, RowChange change)
    {
        if (change.Position != _transaction)
        {
            (_transaction, _toSkip, _count) = (change.Position, 0, 0);
        }

        if (change.Kind == RowChangeKind.Commit)
        {
            (_position, _toSkip, _count) = (change.Position, 0, 0);
        }
        else if (!IsRepeatable || (includesRows && change.Kind == RowChangeKind.Reset))
        {
            (_position, _toSkip) = (0, 0);
        }
        else if (++_count <= _toSkip)
        {
            return;
        }

        ChangeJson.Write(Begin(output, name: null, hasId: true), change, typing);
        End(output);
    }

    /// <summary>Reports that the subscriber has all changes up to a position. Call only between transactions.</summary>
    internal void WriteHeartbeat(IBufferWriter<byte> output, long position)
    {
        _position = position;
        GoJson json = Begin(output, "heartbeat", hasId: true);
        json.BeginObject();
        ChangeJson.WriteText(json, "op", "heartbeat");
        json.Name("position");
        json.Number(position);
        json.EndObject();
        End(output);
    }

    internal void WriteFailure(IBufferWriter<byte> output, ChangeFailure failure)
    {
        failure.Write(Begin(output, "error", hasId: false));
        End(output);
    }

    private GoJson Begin(IBufferWriter<byte> output, string? name, bool hasId)
    {
        if (isEventStream)
        {
            var id = new ChangeEventId(_position, Math.Max(_count, _toSkip), _transaction);
            Encoding.UTF8.GetBytes(
                $"{(hasId && _position > 0 ? $"id: {id}\n" : "")}{(name is null ? "" : $"event: {name}\n")}data: ",
                output
            );
        }

        return new GoJson(output);
    }

    private void End(IBufferWriter<byte> output) => output.Write(isEventStream ? "\n\n"u8 : "\n"u8);
}
