using System.Collections.Concurrent;
using Graft.Consensus;
using Graft.Network;
using Microsoft.Extensions.Logging;

namespace Graft;

/// <summary>
/// A logger that replaces node IDs in messages with the node's name, or else the address, and the group IDs of named
/// databases with their names. The structured fields keep the IDs, which are unambiguous.
/// </summary>
internal sealed class NamingLogger(ILogger logger) : ILogger
{
    private readonly ConcurrentDictionary<string, string> _names = [with(StringComparer.Ordinal)];

    /// <summary>Returns the name of a group's database, or null if the group has none.</summary>
    internal Func<GroupId, string?> FindDatabase { get; set; } = static _ => null;

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => logger.BeginScope(state);

    public bool IsEnabled(LogLevel logLevel) => logger.IsEnabled(logLevel);

    public void Log<TState>(
        LogLevel logLevel,
        EventId eventId,
        TState state,
        Exception? exception,
        Func<TState, Exception?, string> formatter
    ) =>
        logger.Log(logLevel, eventId, state, exception, (logState, logException) =>
            DatabaseIdText.Replace(
                NodeIdText.Replace(formatter(logState, logException), _names.GetValueOrDefault),
                FindDatabase
            )
        );

    /// <summary>Records a node's announced <c>name@host:port</c>.</summary>
    internal void SetName(NodeId node, string announced)
    {
        (string name, string address) = NodeAddress.Divide(announced);
        string displayName = name.Length > 0 ? name : address;

        // A node that lost its disk returns with a new ID. The name now refers to the new node, and the old node is
        // shown by ID.
        foreach ((string other, string otherName) in _names)
        {
            if (otherName == displayName)
            {
                _names.TryRemove(other, out _);
            }
        }

        if (displayName.Length > 0)
        {
            _names[node.ToString()] = displayName;
        }
    }
}
