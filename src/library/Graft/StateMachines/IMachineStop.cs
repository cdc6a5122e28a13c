namespace Graft;

/// <summary>
/// A state machine that may block for a long time on something outside this process, such as an external program or
/// disk space, and that can be interrupted.
/// </summary>
public interface IMachineStop
{
    /// <summary>
    /// Interrupts the current wait, by force if necessary. May be called from any thread, including during another call
    /// to the state machine, which then throws. Called when the node is stopping and has waited for two seconds.
    /// </summary>
    void Abandon();
}
