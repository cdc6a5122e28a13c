using System.Data.Common;
using Graft.Data;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Storage;

namespace Graft.EntityFrameworkCore;

/// <summary>
/// The command for a batch of saved rows. The server rolls back all of them if a statement changes an unexpected number
/// of rows.
/// </summary>
/// <param name="dependencies">The command builder dependencies.</param>
/// <param name="built">The SQL text and its parameters.</param>
/// <param name="expected">The number of rows that each statement must change, or null for any number.</param>
internal sealed class SaveCommand(
    RelationalCommandBuilderDependencies dependencies,
    IRelationalCommand built,
    IReadOnlyList<int?> expected
) : RelationalCommand(dependencies, built.CommandText, built.LogCommandText, built.Parameters)
{
    /// <summary>
    /// The most recently created command, and the ID that identifies it in Entity Framework's events.
    /// </summary>
    internal (DbCommand Command, Guid Id)? Last { get; private set; }

    public override DbCommand CreateDbCommand(
        RelationalCommandParameterObject parameterObject,
        Guid commandId,
        DbCommandMethod commandMethod
    )
    {
        DbCommand command = base.CreateDbCommand(parameterObject, commandId, commandMethod);
        if (command is GraftCommand own)
        {
            own.ExpectedRowCounts = expected;
        }
        else if (
            parameterObject.Connection.CurrentTransaction is null
            && GraftRelationalConnection.FindEnlisted(parameterObject.Connection) is null
        )
        {
            throw new InvalidOperationException(
                $"An interceptor replaced the GraftCommand of SaveChanges with a {command.GetType()}, which can't "
                    + "roll back the save if a row is missing. Begin a transaction first, or don't "
                    + "replace this command."
            );
        }

        Last = (command, commandId);
        return command;
    }
}
