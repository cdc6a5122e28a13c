using System.Linq.Expressions;
using Microsoft.EntityFrameworkCore.Query;

namespace Graft.EntityFrameworkCore;

/// <summary>
/// Evaluates <c>DateTime.Now</c> in queries in the application's time zone, as with a local file. The SQL translation
/// would use the cluster's time zone, so the expression is replaced with a parameter that is evaluated on each
/// execution.
/// </summary>
internal sealed class GraftQueryPreprocessor(
    QueryTranslationPreprocessorDependencies dependencies,
    RelationalQueryTranslationPreprocessorDependencies relationalDependencies,
    QueryCompilationContext compilation
) : RelationalQueryTranslationPreprocessor(dependencies, relationalDependencies, compilation)
{
    public override Expression Process(Expression query) =>
        base.Process(new LocalTimeVisitor(QueryCompilationContext).Visit(query));

    private sealed class LocalTimeVisitor(QueryCompilationContext compilation) : ExpressionVisitor
    {
        protected override Expression VisitMember(MemberExpression node) =>
            node.Member.DeclaringType == typeof(DateTime)
            && node.Member.Name is nameof(DateTime.Now) or nameof(DateTime.Today)
                ? compilation.RegisterRuntimeParameter(
                    $"local{node.Member.Name}",
                    Expression.Lambda(node, QueryCompilationContext.QueryContextParameter)
                )
                : base.VisitMember(node);
    }
}

/// <summary>Creates the preprocessor for each query.</summary>
internal sealed class GraftQueryPreprocessorFactory(
    QueryTranslationPreprocessorDependencies dependencies,
    RelationalQueryTranslationPreprocessorDependencies relationalDependencies
) : IQueryTranslationPreprocessorFactory
{
    public QueryTranslationPreprocessor Create(QueryCompilationContext queryCompilationContext) =>
        new GraftQueryPreprocessor(dependencies, relationalDependencies, queryCompilationContext);
}
