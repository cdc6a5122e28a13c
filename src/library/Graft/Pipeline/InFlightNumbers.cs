using System.Runtime.InteropServices;

namespace Graft;

/// <summary>
/// The sequence numbers that are on their way to the session table: those of writes that have been dispatched or
/// appended, but not applied. A number can occur twice, in a command and in its fence.
/// </summary>
internal sealed class InFlightNumbers
{
    private readonly Dictionary<SessionNumber, int> _counts = [];

    internal bool Contains(SessionNumber number) => _counts.ContainsKey(number);

    internal void Add(SessionNumber number)
    {
        if (number != default)
        {
            CollectionsMarshal.GetValueRefOrAddDefault(_counts, number, out _)++;
        }
    }

    internal void Remove(SessionNumber number)
    {
        if (number != default && _counts.Remove(number, out int count) && count > 1)
        {
            _counts.Add(number, count - 1);
        }
    }
}
