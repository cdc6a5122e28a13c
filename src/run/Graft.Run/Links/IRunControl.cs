namespace Graft.Run;

/// <summary>Ends the current run of the application. Thread-safe. Only the first call of a run has an effect.</summary>
internal interface IRunControl
{
    /// <summary>
    /// Kills the application and starts it again with rebuilt files, because a file was replaced from outside. This
    /// doesn't count as a failure of the application.
    /// </summary>
    /// <param name="path">The file or directory that was replaced.</param>
    /// <param name="reason">How the replacement was detected, as a sentence.</param>
    void Foreign(string path, string reason);

    /// <summary>Kills the application, and counts a failure on this machine.</summary>
    /// <param name="reason">What failed and what to do, as complete sentences.</param>
    void Fail(string reason);

    /// <summary>
    /// Kills the application because its commits can't continue. This counts as a failure only if nothing else, such as
    /// a leader change or a shutdown, explains the end of the run.
    /// </summary>
    /// <param name="reason">The explanation to report instead of the exit code, as complete sentences.</param>
    void Abort(string reason);
}
