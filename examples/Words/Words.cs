using Graft;

/// <summary>A command that adds a word.</summary>
internal sealed record Say(string Word);

/// <summary>A query for the given number of longest words.</summary>
internal sealed record AskLongest(int Words);

/// <summary>The query result: the total number of words added, and the longest words.</summary>
internal sealed record Heard(int Count, string[] Longest);

/// <summary>A state machine that keeps the distinct words and a total count, and supports remote queries.</summary>
internal sealed class Words : IStateMachine<Say, int>, IRemoteQueries<AskLongest, Heard>
{
    private int _count;
    private HashSet<string> _words = [with(StringComparer.Ordinal)];

    public int Apply(Say command, AppliedAt at)
    {
        _words.Add(command.Word);
        return ++_count;
    }

    public Heard Answer(AskLongest query)
    {
        IEnumerable<string> sorted = _words
            .OrderByDescending(static word => word.Length)
            .ThenBy(static word => word, StringComparer.Ordinal);
        return new Heard(_count, [.. sorted.Take(query.Words)]);
    }

    public void Save(Stream snapshot) => JsonSnapshot.Save(snapshot, new Heard(_count, [.. _words]));

    public void Load(Stream snapshot)
    {
        Heard heard = JsonSnapshot.Load<Heard>(snapshot);
        (_count, _words) = (heard.Count, [with(StringComparer.Ordinal), .. heard.Longest]);
    }
}
