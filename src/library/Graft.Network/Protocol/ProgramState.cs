namespace Graft.Network;

/// <summary>The state of the <c>graft run</c> application on one machine. Values are part of the protocol.</summary>
internal enum ProgramState : byte
{
    /// <summary>This machine isn't the leader.</summary>
    Standby = 0,

    /// <summary>This machine is the leader, but must wait for other machines before the application starts.</summary>
    Waiting = 1,

    /// <summary>The application is starting, and hasn't passed a health check yet.</summary>
    Starting = 2,

    /// <summary>The application is running and healthy.</summary>
    Up = 3,

    /// <summary>The application has failed on this machine, which is the leader, and hasn't recovered yet.</summary>
    Failing = 4,

    /// <summary>The application is stopped for a restore or for a <c>graft exec</c> command.</summary>
    Maintenance = 5,
}
