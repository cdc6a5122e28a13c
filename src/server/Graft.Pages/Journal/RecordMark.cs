namespace Graft.Pages;

/// <summary>Identifies a record in its segment.</summary>
/// <param name="Start">The offset of the record's header.</param>
/// <param name="Checksum">The checksum in that header.</param>
internal readonly record struct RecordMark(long Start, ulong Checksum);
