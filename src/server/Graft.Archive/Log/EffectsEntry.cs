using Graft.Sqlite;
using Graft.Storage;

namespace Graft.Archive;

/// <summary>Recognizes the entries of effects replication (docs/internals/effects.md).</summary>
internal static class EffectsEntry
{
    /// <summary>Whether an entry is a part of a large write, which takes effect only at its final entry.</summary>
    internal static bool IsPart(in StoredEntry entry) =>
        entry.Kind == EntryKind.Command
        && EntryEnvelope.TryRead(entry.Payload, out EntryEnvelope envelope, out _)
        && envelope.Body == EntryBody.Part;

    /// <summary>Returns the content of a part, or null for any other entry.</summary>
    internal static EffectsPart? PartOf(in StoredEntry entry) =>
        IsPart(entry)
        && EntryEnvelope.TryRead(entry.Payload, out EntryEnvelope envelope, out _)
        && EffectsPart.TryRead(envelope.BodyOf(entry.Payload), out EffectsPart part)
            ? part
            : null;

    /// <summary>Returns the header of an execution's final entry, or null for any other entry.</summary>
    internal static EffectsHeader? HeaderOf(in StoredEntry entry) =>
        entry.Kind == EntryKind.Command
        && EntryEnvelope.TryRead(entry.Payload, out EntryEnvelope envelope, out _)
        && envelope.Body == EntryBody.Effects
        && EffectsHeader.TryRead(envelope.BodyOf(entry.Payload).Span, out EffectsHeader header)
            ? header
            : null;

    /// <summary>Whether an entry switches an existing database from statements to effects.</summary>
    internal static bool EndsStatements(in StoredEntry entry)
    {
        if (HeaderOf(entry) is not { } header || header.Base != default)
        {
            return false;
        }

        try
        {
            EntryEnvelope.TryReadCommand(entry.Payload, out ReadOnlyMemory<byte> command);
            SqlCommandCodec.ReadOwnKind(command, out ReadOnlyMemory<byte> body);
            SqlCommandCodec.ReadSwitch(body, out bool onlyIfNew);
            return !onlyIfNew;
        }
        catch (SqlFormatException)
        {
            return true;
        }
    }
}
