namespace Graft;

/// <summary>The progress of an <see cref="ExecutionJob"/>.</summary>
internal enum JobState
{
    /// <summary>The job is waiting for the executor.</summary>
    Queued,

    /// <summary>The job was withdrawn before it started, and will never start.</summary>
    Withdrawn,

    /// <summary>The executor is executing the command.</summary>
    Running,

    /// <summary>The command has been executed. Reading the parts of large effects can still fail the job.</summary>
    Executed,

    /// <summary>The executor threw an exception, and the command must not be logged.</summary>
    Failed,
}
