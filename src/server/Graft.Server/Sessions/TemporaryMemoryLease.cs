using Graft.Sqlite;

namespace Graft.Server;

/// <summary>Charges the temporary objects that a libSQL stream keeps between requests to a memory budget.</summary>
/// <remarks>
/// Their size is known only after the commit, when discarding them could lose rows. So the charge always succeeds, and
/// an exhausted budget rejects the next statements that could add to it.
/// </remarks>
internal sealed class TemporaryMemoryLease(MemoryBudget budget, string owner)
{
    // An estimate for the managed objects that describe a definition or a column.
    private const int OverheadBytes = 128;

    private long _held;

    /// <summary>Returns an error if the statements could add temporary data for which there is no memory.</summary>
    internal SqlFailure? Validate(ConnectionStatement[] statements)
    {
        bool mayGrow = statements.Any(each =>
            _held > 0 ? each.Info is { Writes: true, Keyword: not "DROP" } : each.Info.CreatesTemporary
        );

        // New streams are rejected earlier, so that the others can still copy their rows back.
        return !mayGrow || budget.HasAvailable(owner, _held > 0 ? 0 : budget.PerOwnerMax / 4)
            ? null
            : new SqlFailure(
                0,
                ResultCode.Busy,
                "the temporary objects of open streams use too much of this node's memory; "
                    + "drop temporary tables, close unused streams, or retry later"
            );
    }

    /// <summary>Sets the charge to the size of the stream's objects. Null releases the charge.</summary>
    internal void Update(TemporaryImage? image)
    {
        long bytes = image is null
            ? 0
            : image.Bytes.Length + image.Objects.Sum(static each => (1L + each.Columns.Count) * OverheadBytes);
        if (bytes > _held)
        {
            budget.Charge(owner, bytes - _held);
        }
        else
        {
            budget.Release(owner, _held - bytes);
        }

        _held = bytes;
    }
}
