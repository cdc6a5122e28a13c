using Graft.Sqlite;
using Graft.Storage;

namespace Graft.Cli;

/// <summary>A write from an archived log, for display.</summary>
/// <param name="Index">The log index.</param>
/// <param name="Time">When the leader accepted the write.</param>
/// <param name="User">The user whose permissions applied, or null if the write was unrestricted.</param>
/// <param name="Text">The SQL text, followed by the bound values.</param>
internal sealed record FoundWrite(ulong Index, DateTimeOffset Time, string? User, string Text)
{
    private const int ValueBytesMax = 60;

    /// <summary>Decodes a log entry.</summary>
    /// <returns>Null if the entry is not a client write.</returns>
    internal static FoundWrite? Of(in StoredEntry entry)
    {
        if (EntryText.TimeOf(entry.Kind, entry.Payload) is not { } time)
        {
            return null;
        }

        FoundWrite? found = null;
        ulong index = entry.Id.Index.Value;
        EntryText.Describe(entry.Kind, entry.Payload, command =>
        {
            string? user = SqlWire.UserOf(command);
            string text = SqlWire.Describe(command, includeUser: false);
            string[] values = [.. SqlWire.DescribeValues(command, ValueBytesMax).SelectMany(static each => each)];
            found = new(index, time, user, values.Length == 0 ? text : $"{text} [{string.Join(", ", values)}]");
            return "";
        });
        return found;
    }

    internal static string OnOneLine(string text) =>
        string.Join(' ', text.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries));
}
