namespace Graft;

/// <summary>Options for running an external program as a state machine.</summary>
public sealed class ExternalOptions
{
    /// <summary>
    /// Gets the arguments that precede those defined by the protocol, such as the script to run if the program is an
    /// interpreter. Empty by default.
    /// </summary>
    public IList<string> Arguments { get; } = [];

    /// <summary>
    /// Gets or sets the program's working directory. If null, the working directory of the node's process is used.
    /// </summary>
    public string? WorkingDirectory { get; set; }

    /// <summary>
    /// Gets or sets the node ID that <see cref="ExternalStateMachine.Once"/> passes to the program. If null, the node's
    /// ID is used, as 16 hexadecimal digits. Must be 1 to 256 characters long. For any group but the default one, the
    /// group's ID is appended.
    /// </summary>
    public string? Id { get; set; }

    /// <summary>Gets or sets the time limit for one run of the program or for one response. Must be positive.</summary>
    /// <remarks>
    /// If a command times out, the program has failed and the node stops applying entries. If a query times out, that
    /// query fails and a run-once program is killed. A long-lived program keeps running, and requests resume once the
    /// late response arrives. The next request waits for that response for up to this time limit, and otherwise times
    /// out too. The default is one minute: only this state machine waits for the program, but a hung program must be
    /// detected eventually.
    /// </remarks>
    public TimeSpan Timeout { get; set; } = TimeSpan.FromMinutes(1);

    /// <summary>
    /// Gets or sets the maximum size in bytes of one run's output or of one line. Must be positive; the default is 16
    /// MiB. The output is buffered in memory. Exceeding the limit is a failure, like exceeding <see cref="Timeout"/>,
    /// except that a long-lived program then receives no further requests, even if the output was the response to a
    /// query.
    /// </summary>
    public int OutputBytesMax { get; set; } = 16 << 20;

    /// <summary>
    /// Gets or sets the functions that extract the program's input from callers' requests. If null, requests are passed
    /// to the program unchanged.
    /// </summary>
    public ExternalEnvelope? Envelope { get; set; }

    /// <exception cref="ArgumentException">A value is out of range.</exception>
    internal void Validate()
    {
        if (Timeout <= TimeSpan.Zero || OutputBytesMax < 1 || Id?.Length is 0 or > 256)
        {
            throw new ArgumentException(
                $"Timeout ({Timeout}) and OutputBytesMax ({OutputBytesMax}) must be positive, and Id, if set, must "
                    + "be 1 to 256 characters long.",
                paramName: null
            );
        }
    }
}
