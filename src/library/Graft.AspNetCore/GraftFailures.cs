using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;

namespace Graft.AspNetCore;

/// <summary>
/// Extension methods that map failed Graft calls to HTTP status codes in an ASP.NET Core application.
/// </summary>
public static class GraftFailures
{
    /// <summary>
    /// Adds middleware that converts exceptions from calls to a Graft node into HTTP responses: 503 if the request had
    /// no effect and can be retried, or 504 if it may have taken effect. <see cref="GraftExceptionHandler"/> lists all
    /// status codes.
    /// </summary>
    /// <remarks>
    /// Call this before mapping the endpoints. If the application already uses exception handlers, register that class
    /// instead: <c>AddExceptionHandler&lt;GraftExceptionHandler&gt;()</c>.
    /// </remarks>
    /// <param name="app">The application builder.</param>
    /// <returns>The same builder, for chaining.</returns>
    public static IApplicationBuilder UseGraftFailures(this IApplicationBuilder app)
    {
        ArgumentNullException.ThrowIfNull(app);
        var handler = ActivatorUtilities.CreateInstance<GraftExceptionHandler>(app.ApplicationServices);
        return app.Use(
            async (context, next) =>
            {
                try
                {
                    await next(context);
                }
                catch (Exception failure)
                    when (GraftExceptionHandler.CanHandle(failure) && !context.Response.HasStarted)
                {
                    context.Response.Clear();
                    await handler.TryHandleAsync(context, failure, context.RequestAborted);
                }
            }
        );
    }
}
