using Graft.Consensus;
using Graft.Storage;

namespace Graft;

/// <summary>Reads the result of a write from the log.</summary>
internal static class LoggedResults
{
    /// <summary>Reads the result of an applied entry that was neither void nor skipped.</summary>
    internal static async Task<ResolvedWrite> ReadAsync(LogReader log, LogIndex index)
    {
        var lost = new ResolvedWrite(index);
        if (await ReadEntryAsync(log, index) is not { } entry)
        {
            return lost;
        }

        if (entry.Kind != EntryKind.Command)
        {
            return ResolvedWrite.Of(index, default);
        }

        if (!EntryEnvelope.TryRead(entry.Payload, out EntryEnvelope envelope, out ReadOnlyMemory<byte> command))
        {
            return lost;
        }

        if (envelope.Form != WriteForm.Command)
        {
            return ResolvedWrite.Of(index, default);
        }

        // Only the session table knows whether the effects of a write with a sequence number were dropped.
        ReadOnlyMemory<byte> body = envelope.BodyOf(entry.Payload);
        if (
            envelope is not { Body: EntryBody.Effects, Session: 0 }
            || !EffectsHeader.TryRead(body.Span, out EffectsHeader header)
        )
        {
            return lost;
        }

        byte[]? result = header.Overflows
            ? await ReadOverflowAsync(log, index, header)
            : body.Slice(EffectsHeader.Size + header.EffectsLength, header.ResultLength).ToArray();
        return result is null ? lost
            : header.IsResultWhole ? ResolvedWrite.Of(index, result)
            : new ResolvedWrite(index) { BriefResult = result, Command = command };
    }

    // The result is at the end of the overflow parts, which are appended in one batch with the final entry.
    private static async Task<byte[]?> ReadOverflowAsync(LogReader log, LogIndex index, EffectsHeader header)
    {
        byte[] result = new byte[header.ResultLength];
        int missing = result.Length;
        while (missing > 0)
        {
            index = new LogIndex(index.Value - 1);
            if (
                await ReadEntryAsync(log, index) is not { } entry
                || !EntryEnvelope.TryRead(entry.Payload, out EntryEnvelope envelope, out _)
                || !EffectsPart.TryRead(envelope.BodyOf(entry.Payload), out EffectsPart part)
                || part.Id != header.Id
            )
            {
                return null;
            }

            int count = Math.Min(missing, part.Bytes.Length);
            missing -= count;
            part.Bytes[^count..].CopyTo(result.AsMemory(missing));
        }

        return result;
    }

    private static async Task<StoredEntry?> ReadEntryAsync(LogReader log, LogIndex index)
    {
        EntryPage page = await log.ReadEntriesAsync(index, index, EffectsEncoder.ResultBytesMax);
        return page.Entries.Count > 0 ? page.Entries[0] : null;
    }
}
