namespace Graft.Storage;

/// <summary>Statistics for one batch that was written and fsynced.</summary>
/// <param name="Elapsed">The combined duration of the write and the fsync.</param>
/// <param name="Bytes">The number of bytes written.</param>
/// <param name="Writes">The number of writes that became durable.</param>
/// <param name="Entries">The number of entries in those writes.</param>
internal readonly record struct FlushReport(TimeSpan Elapsed, long Bytes, int Writes, int Entries);
