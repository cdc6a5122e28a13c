using Graft.Consensus;

namespace Graft.Sqlite;

/// <summary>
/// Sends a request that exceeds the maximum log entry size as several parts, which take effect atomically.
/// </summary>
/// <remarks>
/// A cluster accepts multi-part requests once all its members run a release that supports them. Until then it rejects
/// them.
/// </remarks>
public static class SqlParts
{
    /// <summary>The maximum size of a multi-part request, in bytes.</summary>
    public const int CommandBytesMax = CommandParts.BytesMax;

    /// <summary>Sends a request in parts.</summary>
    /// <param name="command">The request, encoded by <see cref="SqlWire.Encode(SqlRequest)"/>.</param>
    /// <param name="write">
    /// Writes a command, like <c>GraftClient.WriteAsync</c>. The second argument is true for the final command, which
    /// makes the request take effect and should be written in the caller's session.
    /// </param>
    /// <returns>The request's result, or the rejection of a part, in which case nothing took effect.</returns>
    /// <exception cref="RejectedException">A part wasn't accepted. Nothing took effect.</exception>
    /// <exception cref="UnknownOutcomeException">The request may or may not take effect.</exception>
    public static async ValueTask<WriteResult> SendAsync(
        ReadOnlyMemory<byte> command,
        Func<ReadOnlyMemory<byte>, bool, ValueTask<WriteResult>> write
    )
    {
        ArgumentNullException.ThrowIfNull(write);
        if (command.Length > CommandBytesMax)
        {
            throw new RejectedException(
                RejectReason.TooLarge,
                $"The request has {command.Length} bytes; {CommandBytesMax} are the most that a cluster takes. Split it."
            );
        }

        try
        {
            WriteResult sent = await write(CommandParts.EncodeBegin(command.Length), false);
            if (
                SqlWire
                    .DecodeAnswer(sent.Answer)
                    .Refusal?.Message.StartsWith("Expected a command of a kind", StringComparison.Ordinal) == true
            )
            {
                throw new RejectedException(
                    RejectReason.TooLarge,
                    $"The request has {command.Length} bytes; the cluster takes so long ones once all its nodes run a release that does."
                );
            }

            LogIndex place = sent.Index;
            for (
                int at = 0;
                at < command.Length && SqlWire.DecodeAnswer(sent.Answer).Refusal is null;
                at += CommandParts.PartBytes
            )
            {
                int length = Math.Min(CommandParts.PartBytes, command.Length - at);
                sent = await write(
                    CommandParts.EncodePart(place, at / CommandParts.PartBytes, command.Span.Slice(at, length)),
                    false
                );
            }

            if (SqlWire.DecodeAnswer(sent.Answer).Refusal is not null)
            {
                return sent;
            }

            command = CommandParts.EncodeEnd(place);
        }
        catch (UnknownOutcomeException unknown)
        {
            throw new RejectedException(
                RejectReason.TimedOut,
                $"A part of the request may not have arrived, so nothing has happened; send it again. {unknown.Message}"
            );
        }

        return await write(command, true);
    }
}
