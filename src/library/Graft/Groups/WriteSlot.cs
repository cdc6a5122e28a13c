namespace Graft;

/// <summary>A named group's use of <see cref="NamedGroupLimits.Writes"/>. Used in the group's turns.</summary>
/// <remarks>
/// A leader needs a slot to execute writes, and keeps it while their effects take much memory. An open transaction and
/// the commit of small effects need none.
/// </remarks>
internal sealed class WriteSlot(NamedGroupLimits limits, GroupInbox inbox) : IDisposable
{
    /// <summary>The size of the uncommitted effects that a group may have without a slot.</summary>
    internal const int FreeBytesMax = 64 << 10;

    private readonly WorkSlots.Share _share = new(limits.Writes, inbox.Schedule);
    private bool _isHeld;
    private bool _isNew;
    private bool _isWanted;
    private bool _isQueued;

    /// <summary>Whether the group waits for a slot.</summary>
    internal bool IsWaiting => _isQueued;

    /// <inheritdoc cref="NamedGroupLimits.EffectsBytesMax"/>
    internal long BytesMax => limits.EffectsBytesMax;

    public void Dispose()
    {
        _share.Dispose();
        (_isHeld, _isQueued) = (false, false);
    }

    /// <summary>Returns whether another write may be executed. If not, a turn follows when that has changed.</summary>
    internal bool TryUse()
    {
        if (!_isHeld)
        {
            _isHeld = _isNew = _share.TryTake();
            _isQueued = !_isHeld;
        }

        // A group that is never idle must not keep its slot from the others.
        _isWanted = !_isHeld || (!_isNew && limits.Writes.HasWaiters);
        return !_isWanted;
    }

    /// <summary>Passes the slot on, unless the group's writes still need it.</summary>
    internal void EndTurn(bool isNeeded)
    {
        if (_isHeld && !isNeeded)
        {
            _isHeld = false;
            _share.Release();
            if (_isWanted)
            {
                inbox.Schedule();
            }
        }
        else if (_isQueued && !_isWanted)
        {
            _isQueued = false;
            _share.Withdraw();
        }

        (_isNew, _isWanted) = (false, false);
    }
}
