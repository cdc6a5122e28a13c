namespace Graft.Data;

/// <summary>Counts the rows that a command's statements have changed.</summary>
internal sealed class ChangedRows
{
    /// <summary>The number of changed rows, or −1 if no statement has written.</summary>
    internal int Count { get; private set; } = -1;

    /// <summary>Records the row count of a write statement.</summary>
    internal void Add(long rows) => Count = (int)Math.Min(int.MaxValue, Math.Max(0, Count) + rows);
}
