using Graft.Consensus;

namespace Graft.Simulation.Disks;

/// <summary>Randomly decides which pending items, and which of their sectors, survive a crash.</summary>
/// <remarks>
/// The probabilities are chosen once per crash. With a fixed probability, a crash that loses just one write in a
/// hundred would never occur, and that is the case that leaves a hole.
/// </remarks>
internal sealed class SurvivalPicker
{
    private readonly SeededRandom _random;
    private readonly int _keptPerMille;
    private readonly int _tornPerMille;

    internal SurvivalPicker(SeededRandom random)
    {
        _random = random;
        _keptPerMille = random.Next(0, 3) switch
        {
            0 => 100,
            1 => 900,
            _ => 500,
        };
        _tornPerMille = random.Next(0, 2) switch
        {
            0 => 0,
            1 => 300,
            _ => 900,
        };
    }

    /// <summary>Decides for each sector of one item whether it became durable.</summary>
    internal void Decide(Span<bool> kept)
    {
        kept.Fill(_random.Chance(_keptPerMille));
        if (kept.Length == 1 || !_random.Chance(_tornPerMille))
        {
            return;
        }

        switch (_random.Next(0, 2))
        {
            case 0: // Keep a prefix, as most torn writes do.
                int front = _random.Next(0, kept.Length);
                kept[..front].Fill(true);
                kept[front..].Clear();
                break;

            case 1: // Keep a suffix: the device started at the end.
                int back = _random.Next(0, kept.Length);
                kept[..back].Clear();
                kept[back..].Fill(true);
                break;

            default:
                for (int i = 0; i < kept.Length; i++)
                {
                    kept[i] = _random.Chance(500);
                }

                break;
        }
    }
}
