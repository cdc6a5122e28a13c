using Graft.Consensus;

namespace Graft.Sqlite;

/// <summary>
/// Sends a request that exceeds the maximum log entry size as several parts, which take effect atomically.
/// </summary>
internal static class SqlParts
{
    /// <summary>The maximum size of a multi-part request, in bytes.</summary>
    public const int CommandBytesMax = CommandParts.BytesMax;

    /// <summary>Sends a request in parts.</summary>
    /// <param name="command">The request, encoded by <see cref="SqlWire.Encode(SqlRequest)"/>.</param>
    /// <param name="write">
    /// Writes a command, like <c>GraftClient.WriteAsync</c>. The second argument is true for the final command, which
    /// makes the request take effect and should be written in the caller's session.
    /// </param>
    /// <returns>The request's result, or the rejection of a part, in which case nothing was applied.</returns>
    /// <exception cref="RejectedException">
    /// The request is too large, or a part wasn't accepted. Nothing was applied.
    /// </exception>
    /// <exception cref="UnknownOutcomeException">The request may or may not take effect.</exception>
    public static async ValueTask<WriteResult> SendAsync(
        ReadOnlyMemory<byte> command,
        Func<ReadOnlyMemory<byte>, bool, ValueTask<WriteResult>> write
    )
    {
        CallerContext.Leave();
        ArgumentNullException.ThrowIfNull(write);
        if (command.Length > CommandBytesMax)
        {
            throw new RejectedException(
                RejectReason.TooLarge,
                $"The request is too large: {command.Length} bytes, but the limit is 64 MiB. "
                    + "Split it into smaller requests."
            );
        }

        try
        {
            WriteResult sent = await write(CommandParts.EncodeBegin(command.Length), false);
            LogIndex beginIndex = sent.Index;
            for (
                int at = 0;
                at < command.Length && SqlWire.DecodeAnswer(sent.Answer).Refusal is null;
                at += CommandParts.PartBytes
            )
            {
                int length = Math.Min(CommandParts.PartBytes, command.Length - at);
                sent = await write(
                    CommandParts.EncodePart(beginIndex, at / CommandParts.PartBytes, command.Span.Slice(at, length)),
                    false
                );
            }

            if (SqlWire.DecodeAnswer(sent.Answer).Refusal is not null)
            {
                return sent;
            }

            command = CommandParts.EncodeEnd(beginIndex);
        }
        catch (UnknownOutcomeException unknown)
        {
            throw new RejectedException(
                RejectReason.TimedOut,
                "A part of the request may not have been delivered. Nothing was applied. Send the request again. "
                    + $"The error for that part was: {unknown.Message}"
            );
        }

        return await write(command, true);
    }
}
