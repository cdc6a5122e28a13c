namespace Graft.DatabasePages;

// Hands the pending moves to a round.
internal sealed partial class ChangeTracker
{
    /// <summary>Removes and returns the pending moves, which must be passed to <see cref="EndMoves"/>.</summary>
    internal PendingMove[] TakeMoves()
    {
        PendingMove[] known;
        lock (_gate)
        {
            known = [.. _moves];
        }

        Array.ForEach(known, AwaitExchange);
        lock (_gate)
        {
            if (known.Length > 0)
            {
                Drain();
            }

            PendingMove[] moves =
            [
                .. _moves.TakeWhile(move => known is [.., var last] && move.VacatedAt <= last.VacatedAt),
            ];
            _moves.RemoveRange(0, moves.Length);
            return moves;
        }
    }

    /// <param name="moves">The moves.</param>
    /// <param name="areApplied">
    /// False if the tree may lack some of the moves, so that all paths must be compared.
    /// </param>
    internal void EndMoves(PendingMove[] moves, bool areApplied)
    {
        lock (_gate)
        {
            foreach (PendingMove move in moves)
            {
                move.Entry.PendingMoves--;
                RetireIfClean(move.Entry);
            }

            if (!areApplied)
            {
                Reset();
            }
        }
    }

    // The kernel reports a RENAME_EXCHANGE as two renames, and the first alone would overwrite an existing file. The
    // directories stay locked until both are queued (vfs_rename in fs/namei.c), and a listing waits for that lock
    // (iterate_dir in fs/readdir.c).
    private void AwaitExchange(PendingMove move)
    {
        try
        {
            if (_context.Local.Stat(move.From).Kind != LocalKind.Missing && IsVacated(move))
            {
                _context.Local.List(move.From.Parent);
            }
        }
        catch (IOException)
        {
            // The source is dirty, so the round reports the failure.
        }
    }

    // Returns whether no event explains a file at the source of a move.
    private bool IsVacated(PendingMove move)
    {
        lock (_gate)
        {
            Drain();
            return _dirty.GetValueOrDefault(move.From)?.ChangedAt == move.VacatedAt;
        }
    }
}
