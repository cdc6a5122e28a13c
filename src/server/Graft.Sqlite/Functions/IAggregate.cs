namespace Graft.Sqlite;

/// <summary>The state of an aggregate function for one group that has at least one value other than NULL.</summary>
internal interface IAggregate
{
    /// <summary>Adds the call's argument, which is not NULL.</summary>
    void Add(FunctionCall call);

    /// <summary>Sets the call's result.</summary>
    void Finish(FunctionCall call);
}
