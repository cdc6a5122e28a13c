namespace Graft;

/// <summary>
/// Predicts whether the next holder of the write lock will read what the previous one wrote. Such a holder waits for
/// that commit, so delaying the commit to form a batch would only lengthen every transaction.
/// </summary>
internal sealed class RowContention
{
    // Holders that choose among a few rows sometimes collide too, and they do gain from batches.
    private const int WaitsMin = 3;

    // A commit that isn't delayed often completes before the next holder reads, so a holder that didn't wait proves
    // nothing then. Only delaying a commit again tests the prediction.
    private const int HoldersBetweenTests = 16;

    private int _waits;
    private int _untested;

    internal bool IsHigh => _untested > 0;

    /// <summary>Records the end of a holder, and whether it had to wait for an earlier commit.</summary>
    internal void Record(bool hasWaited)
    {
        if (IsHigh)
        {
            _untested--;
            return;
        }

        _waits = hasWaited ? Math.Min(_waits + 1, WaitsMin) : 0;
        _untested = _waits == WaitsMin ? HoldersBetweenTests : 0;
    }
}
