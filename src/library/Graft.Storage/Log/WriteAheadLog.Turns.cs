namespace Graft.Storage;

/// <summary><content>Staging on a group's actor, which must never wait for the disk.</content></summary>
public sealed partial class WriteAheadLog
{
    private bool _staysInSegment;

    /// <summary>
    /// Like <see cref="Stage"/>, but without disk I/O. A write that needs a new segment gets
    /// <see cref="StageOutcome.BatchFull"/>.
    /// </summary>
    /// <param name="write">The write. The log owns this object after staging.</param>
    internal StageOutcome StageInMemory(LogWrite write)
    {
        ThrowIfFailed();
        if (!IsProven || Planted.TurnRollsSegment)
        {
            return Planted.TurnRollsSegment ? Stage(write) : StageOutcome.BatchFull;
        }

        lock (_gate)
        {
            _staysInSegment = true;
            try
            {
                return StageLocked(write);
            }
            finally
            {
                _staysInSegment = false;
            }
        }
    }
}
