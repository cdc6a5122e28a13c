namespace Graft.Coordination;

/// <summary>Options for a process's distributed locks.</summary>
public sealed class GraftLockOptions
{
    /// <summary>
    /// How long the cluster waits for an unresponsive process before releasing that process's locks. Must be between
    /// one second and one hour. The default is 10 s.
    /// </summary>
    /// <remarks>
    /// All locks of a process are renewed together, three times per lease. A shorter lease unblocks others sooner when
    /// a process dies. A longer one tolerates longer pauses, such as the live migration of a virtual machine.
    /// </remarks>
    public TimeSpan Lease { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// The holder name shown in lock listings, up to 256 characters. The default is the machine name and process ID.
    /// </summary>
    public string Holder { get; set; } = $"{Environment.MachineName}:{Environment.ProcessId}";

    /// <exception cref="ArgumentException">An option is out of range. The message names the option.</exception>
    internal void Validate()
    {
        LockName.Check(Holder, nameof(Holder));
        CheckLease(Lease, nameof(Lease));
    }

    private static void CheckLease(TimeSpan lease, string name)
    {
        if (lease < LockLimits.LeaseMin || lease > LockLimits.LeaseMax)
        {
            throw new ArgumentException($"{name} must be between 1 second and 1 hour, but was {lease}.", name);
        }
    }
}
