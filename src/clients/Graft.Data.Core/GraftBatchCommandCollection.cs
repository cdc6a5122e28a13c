using System.Data.Common;

namespace Graft.Data;

/// <summary>The commands of a <see cref="GraftBatch"/>.</summary>
public sealed class GraftBatchCommandCollection : DbBatchCommandCollection
{
    private readonly List<GraftBatchCommand> _commands = [];

    internal GraftBatchCommandCollection() { }

    /// <inheritdoc/>
    public override int Count => _commands.Count;

    /// <inheritdoc/>
    public override bool IsReadOnly => false;

    /// <summary>Gets or sets the command at an index.</summary>
    /// <param name="index">The zero-based index.</param>
    public new GraftBatchCommand this[int index]
    {
        get => _commands[index];
        set => _commands[index] = value;
    }

    /// <summary>Creates a command and adds it to the batch.</summary>
    /// <param name="commandText">The SQL text.</param>
    /// <returns>The new command, to which parameters can be added.</returns>
    public GraftBatchCommand Add(string commandText)
    {
        var command = new GraftBatchCommand(commandText);
        _commands.Add(command);
        return command;
    }

    /// <inheritdoc/>
    public override void Add(DbBatchCommand item) => _commands.Add((GraftBatchCommand)item);

    /// <inheritdoc/>
    public override void Clear() => _commands.Clear();

    /// <inheritdoc/>
    public override bool Contains(DbBatchCommand item) => _commands.Contains(item);

    /// <inheritdoc/>
    public override void CopyTo(DbBatchCommand[] array, int arrayIndex)
    {
        ArgumentNullException.ThrowIfNull(array);
        foreach (GraftBatchCommand command in _commands)
        {
            array[arrayIndex++] = command;
        }
    }

    /// <inheritdoc/>
    public override IEnumerator<DbBatchCommand> GetEnumerator() => _commands.GetEnumerator();

    /// <inheritdoc/>
    public override int IndexOf(DbBatchCommand item) => _commands.IndexOf((GraftBatchCommand)item);

    /// <inheritdoc/>
    public override void Insert(int index, DbBatchCommand item) => _commands.Insert(index, (GraftBatchCommand)item);

    /// <inheritdoc/>
    public override bool Remove(DbBatchCommand item) => _commands.Remove((GraftBatchCommand)item);

    /// <inheritdoc/>
    public override void RemoveAt(int index) => _commands.RemoveAt(index);

    /// <inheritdoc/>
    protected override DbBatchCommand GetBatchCommand(int index) => _commands[index];

    /// <inheritdoc/>
    protected override void SetBatchCommand(int index, DbBatchCommand batchCommand) =>
        _commands[index] = (GraftBatchCommand)batchCommand;
}
