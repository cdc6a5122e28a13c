namespace Graft.Consensus.Tests;

/// <summary>A network fault applied to matching messages.</summary>
/// <param name="matches">Selects the messages.</param>
/// <param name="copies">The number of copies delivered: zero to drop, two or more to duplicate.</param>
/// <param name="holds">Whether messages are held until released.</param>
/// <param name="times">How many messages the rule applies to.</param>
internal sealed class NetworkFaultRule(Func<Message, bool> matches, int copies, bool holds, int times)
{
    private int _left = times;

    internal int Copies => copies;

    internal bool Holds => holds;

    internal bool Takes(in Message message)
    {
        if (_left == 0 || !matches(message))
        {
            return false;
        }

        _left--;
        return true;
    }
}
