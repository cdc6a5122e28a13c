namespace Graft.Bench.Transactions;

/// <summary>A transaction that inserts a parent and three children with generated ids, and reads them back.</summary>
internal sealed class FamilyScript : TransactionScript
{
    private const int Children = 3;

    private long _parent;
    private long _firstChild;

    /// <summary>The statements that create the tables.</summary>
    internal static string[] Tables { get; } =
    [
        "CREATE TABLE parent (id INTEGER PRIMARY KEY, n INTEGER)",
        "CREATE TABLE child (id INTEGER PRIMARY KEY, parent INTEGER REFERENCES parent, n INTEGER)",
        "CREATE INDEX child_parent ON child(parent)",
    ];

    internal override int Length => Children + 2;

    internal override void Renew() { }

    internal override ScriptStatement? Next(int step, long last)
    {
        switch (step)
        {
            case 0:
                return new ScriptStatement("INSERT INTO parent(n) VALUES (?)", false, 1);
            case 1:
                _parent = last;
                return Child(step);
            case <= Children:
                _firstChild = step == 2 ? last : _firstChild;
                return Child(step);
            case Children + 1:
                return new ScriptStatement(
                    "SELECT child.id, child.n FROM parent JOIN child ON child.parent = parent.id WHERE parent.id = ? "
                        + "ORDER BY child.id",
                    true,
                    _parent
                );
            default:
                return last == _firstChild
                    ? null
                    : throw new BenchmarkFailedException(
                        $"The first child of parent {_parent} was inserted with ID {_firstChild}, but read back "
                            + $"with ID {last}."
                    );
        }
    }

    private ScriptStatement Child(int number) =>
        new("INSERT INTO child(parent, n) VALUES (?, ?)", false, _parent, number);
}
