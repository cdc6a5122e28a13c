namespace Graft.Consensus;

/// <summary>Maps every observed (index, term) to the term of the preceding entry, to check log matching.</summary>
internal sealed class PredecessorMap
{
    // Nearly every index only ever has one entry. Additional entries for an index go into _others.
    private readonly List<(Term Term, Term Previous)> _first = [];
    private readonly SortedDictionary<(LogIndex Index, Term Term), Term> _others = [];

    internal bool Agrees(EntryId id, Term previous)
    {
        int slot = (int)id.Index.Value;
        while (_first.Count <= slot)
        {
            _first.Add(default);
        }

        (Term term, Term known) = _first[slot];
        if (term == Term.Zero)
        {
            _first[slot] = (id.Term, previous);
            return true;
        }

        if (term == id.Term)
        {
            return known == previous;
        }

        return _others.TryAdd((id.Index, id.Term), previous) || _others[(id.Index, id.Term)] == previous;
    }
}
