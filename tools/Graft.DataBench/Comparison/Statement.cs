using System.Data.Common;

namespace Graft.DataBench.Comparison;

/// <summary>A SQL statement, and the values of its parameters <c>@a</c> to <c>@d</c>.</summary>
internal sealed record Statement(string Sql, params object[] Values)
{
    private static readonly string[] Names = ["@a", "@b", "@c", "@d"];

    internal void Bind(DbParameterCollection parameters, Func<DbParameter> create)
    {
        for (int i = 0; i < Values.Length; i++)
        {
            DbParameter parameter = create();
            (parameter.ParameterName, parameter.Value) = (Names[i], Values[i]);
            parameters.Add(parameter);
        }
    }
}
