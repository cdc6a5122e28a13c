using Graft.Network;

namespace Graft;

/// <summary>
/// A node's options, as bound from a configuration section. Ranges and defaults are those of <see cref="NodeOptions"/>.
/// </summary>
/// <remarks>
/// The section can set every string, numeric, time span and Boolean option of <see cref="NodeOptions"/>, including
/// those that have no property here. Use <see cref="ConfigureNode"/> for options that the section cannot set.
/// </remarks>
public sealed class GraftOptions
{
    /// <summary>Gets or sets the directory for the node's log and snapshots. Required.</summary>
    public string? DataDirectory
    {
        get => Node.DataDirectory;
        set => Node.DataDirectory = value;
    }

    /// <summary>
    /// Gets or sets the address to listen on, as <c>host:port</c>. Port 0 selects any free port. By default, the node
    /// is reachable only from the local machine. An address other than loopback requires <see cref="SecretFile"/> or
    /// <see cref="AllowAnonymousBeyondLoopback"/>, and <see cref="Tls"/> or <see cref="AllowNoTls"/>.
    /// </summary>
    public string Listen { get; set; } = new NodeOptions().Listen.ToString();

    /// <summary>
    /// Gets or sets the address at which other nodes reach this one, as <c>host:port</c>, if different from
    /// <see cref="Listen"/>. Required if the node listens on 0.0.0.0 or [::], unless one of the
    /// <see cref="Peers"/> is an address of this machine.
    /// </summary>
    public string? Advertised { get; set; }

    /// <inheritdoc cref="NodeOptions.ClientConnectionsMax"/>
    public int ClientConnectionsMax
    {
        get => Node.ClientConnectionsMax;
        set => Node.ClientConnectionsMax = value;
    }

    /// <inheritdoc cref="NodeOptions.SecretFile"/>
    public string? SecretFile
    {
        get => Node.SecretFile;
        set => Node.SecretFile = value;
    }

    /// <inheritdoc cref="NodeOptions.Tls"/>
    public TlsOptions? Tls
    {
        get => Node.Tls;
        set => Node.Tls = value;
    }

    /// <inheritdoc cref="NodeOptions.AllowAnonymousBeyondLoopback"/>
    public bool AllowAnonymousBeyondLoopback
    {
        get => Node.AllowAnonymousBeyondLoopback;
        set => Node.AllowAnonymousBeyondLoopback = value;
    }

    /// <inheritdoc cref="NodeOptions.AllowNoTls"/>
    public bool AllowNoTls
    {
        get => Node.AllowNoTls;
        set => Node.AllowNoTls = value;
    }

    /// <inheritdoc cref="NodeOptions.Found"/>
    public bool Found
    {
        get => Node.Found;
        set => Node.Found = value;
    }

    /// <inheritdoc cref="NodeOptions.Peers"/>
    public IList<string> Peers { get; } = [];

    /// <inheritdoc cref="NodeOptions.BootstrapExpect"/>
    public int BootstrapExpect
    {
        get => Node.BootstrapExpect;
        set => Node.BootstrapExpect = value;
    }

    /// <summary>
    /// Gets the addresses of nodes in the cluster to join, each as <c>host:port</c>. A node with an empty data
    /// directory requires this list, <see cref="Peers"/> or <see cref="Found"/>.
    /// </summary>
    public IList<string> Join { get; } = [];

    /// <summary>
    /// Gets or sets the role in which the node joins: <c>Voter</c>, <c>Learner</c> or <c>Witness</c>.
    /// </summary>
    public MemberKind JoinAs
    {
        get => Node.JoinAs;
        set => Node.JoinAs = value;
    }

    /// <inheritdoc cref="NodeOptions.JoinTimeout"/>
    public TimeSpan JoinTimeout
    {
        get => Node.JoinTimeout;
        set => Node.JoinTimeout = value;
    }

    /// <inheritdoc cref="NodeOptions.ForceNew"/>
    public bool ForceNew
    {
        get => Node.ForceNew;
        set => Node.ForceNew = value;
    }

    /// <inheritdoc cref="NodeOptions.LeaveOnStop"/>
    public bool LeaveOnStop
    {
        get => Node.LeaveOnStop;
        set => Node.LeaveOnStop = value;
    }

    /// <inheritdoc cref="NodeOptions.LeaveTimeout"/>
    public TimeSpan LeaveTimeout
    {
        get => Node.LeaveTimeout;
        set => Node.LeaveTimeout = value;
    }

    /// <inheritdoc cref="NodeOptions.ElectionTimeout"/>
    public TimeSpan ElectionTimeout
    {
        get => Node.ElectionTimeout;
        set => Node.ElectionTimeout = value;
    }

    /// <inheritdoc cref="NodeOptions.LeaderPriority"/>
    public int LeaderPriority
    {
        get => Node.LeaderPriority;
        set => Node.LeaderPriority = value;
    }

    /// <inheritdoc cref="NodeOptions.DefaultTimeout"/>
    public TimeSpan DefaultTimeout
    {
        get => Node.DefaultTimeout;
        set => Node.DefaultTimeout = value;
    }

    /// <inheritdoc cref="NodeOptions.OutagePatience"/>
    public TimeSpan OutagePatience
    {
        get => Node.OutagePatience;
        set => Node.OutagePatience = value;
    }

    /// <inheritdoc cref="NodeOptions.CompareResults"/>
    public bool CompareResults
    {
        get => Node.CompareResults;
        set => Node.CompareResults = value;
    }

    /// <inheritdoc cref="NodeOptions.ClockBound"/>
    public TimeSpan ClockBound
    {
        get => Node.ClockBound;
        set => Node.ClockBound = value;
    }

    /// <inheritdoc cref="NodeOptions.SnapshotLogBytes"/>
    public long SnapshotLogBytes
    {
        get => Node.SnapshotLogBytes;
        set => Node.SnapshotLogBytes = value;
    }

    /// <summary>
    /// Gets or sets a callback that sets node options which a configuration section cannot express, such as
    /// <see cref="NodeOptions.OnAlarm"/>. Called when the options are validated, and again when the node starts.
    /// </summary>
    public Action<NodeOptions>? ConfigureNode { get; set; }

    /// <summary>
    /// Holds the options that were set. Addresses remain strings until <see cref="ToNodeOptions"/> parses them.
    /// </summary>
    internal NodeOptions Node { get; } = new();

    /// <summary>Returns the validated node options.</summary>
    /// <exception cref="ArgumentException">One or more options are invalid. The message lists all of them.</exception>
    internal NodeOptions ToNodeOptions()
    {
        List<string> errors = [];
        NodeOptions options = Node.Copy();
        options.Listen = Parse(Listen, nameof(Listen)) ?? default;
        options.Advertised = Advertised is null ? null : Parse(Advertised, nameof(Advertised));
        foreach (string address in Join)
        {
            if (Parse(address, nameof(Join)) is { } parsed)
            {
                options.Join.Add(parsed);
            }
        }

        foreach (string address in Peers)
        {
            if (Parse(address, nameof(Peers)) is { } parsed)
            {
                options.Peers.Add(parsed);
            }
        }

        ConfigureNode?.Invoke(options);
        try
        {
            options.Validate();
        }
        catch (ArgumentException invalid)
        {
            errors.Add(invalid.Message);
        }

        return errors.Count == 0 ? options : throw new ArgumentException(string.Join(" ", errors), paramName: null);

        Network.NodeAddress? Parse(string text, string name)
        {
            if (Network.NodeAddress.TryParse(text, out Network.NodeAddress address, out string error))
            {
                return address;
            }

            errors.Add($"{name}: {error}");
            return null;
        }
    }
}
