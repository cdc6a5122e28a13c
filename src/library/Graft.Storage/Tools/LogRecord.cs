using System.Globalization;
using System.Text;
using Graft.Consensus;

namespace Graft.Storage;

/// <summary>A log record as stored on disk, valid or not, or an unreadable byte range.</summary>
/// <param name="Segment">The name of the segment file.</param>
/// <param name="Offset">The offset in that file.</param>
/// <param name="Sequence">The sequence number, which runs across segments; zero for an unreadable range.</param>
/// <param name="Batch">The batch number; zero for an unreadable range.</param>
/// <param name="Kind">The record type, such as "command" or "end"; "unreadable" for an unreadable range.</param>
/// <param name="Group">The group that the record belongs to, or null.</param>
/// <param name="Id">The index and term, whose meaning depends on the kind.</param>
/// <param name="Length">The length of the body or of the unreadable range, in bytes.</param>
/// <param name="Flags">The names of the flags, or "-".</param>
/// <param name="Fault">
/// The problem and the violated rule (docs/internals/storage-format.md, section 3); empty for a valid record.
/// </param>
/// <param name="Body">The body.</param>
internal sealed record LogRecord(
    string Segment,
    long Offset,
    ulong Sequence,
    ulong Batch,
    string Kind,
    GroupId? Group,
    EntryId Id,
    long Length,
    string Flags,
    string Fault,
    ReadOnlyMemory<byte> Body
)
{
    /// <summary>
    /// Whether the record satisfies rules R1 to R5 in docs/internals/storage-format.md, which involve only this record
    /// and the preceding one.
    /// </summary>
    public bool IsSound => Fault.Length == 0;

    /// <summary>Whether the record is an entry of a group's log.</summary>
    public bool IsEntry => Kind is "command" or "noop" or "membership";

    /// <summary>
    /// Formats the record as one line with fixed columns: location, sequence, batch, kind, group, entry, length, flags
    /// and verdict.
    /// </summary>
    public override string ToString() =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"{Segment}@{Offset, -10} {Sequence, 10} {Batch, 8} {Kind, -10} "
                + $"{(Group is { } group ? group.ToString() : "-"), -8} {Id.Index + "@" + Id.Term, -14} {Length, 9} "
                + $"{Flags, -8} {(IsSound ? "ok" : "BAD " + Fault)}"
        );

    /// <summary>
    /// Formats the start of the body as hexadecimal and as text, without terminal control characters.
    /// </summary>
    /// <param name="bytes">The maximum number of bytes to show.</param>
    public string Preview(int bytes = 16)
    {
        ReadOnlySpan<byte> shown = Body.Span[..Math.Min(Math.Max(bytes, 0), Body.Length)];
        var text = new StringBuilder(Convert.ToHexStringLower(shown)).Append(" |");
        foreach (byte each in shown)
        {
            text.Append(each is >= (byte)' ' and <= (byte)'~' ? (char)each : '.');
        }

        return text.Append(shown.Length < Body.Length ? "|…" : "|").ToString();
    }
}
