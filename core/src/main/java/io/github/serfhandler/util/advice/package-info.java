/**
 * Explains invalid input, and guesses what was meant. The parsers decide what is valid and use this
 * package for the rest of the error message. No message quotes a value, which may be secret, except
 * in the suggestions of {@link io.github.serfhandler.util.advice.ValueSuggestions}.
 *
 * <ul>
 *   <li>An unknown name: {@link io.github.serfhandler.util.advice.NameSuggestions}, the only
 *       implementation of "did you mean".
 *   <li>A duration, address or path: {@link io.github.serfhandler.util.advice.ValueSuggestions}.
 *   <li>An invisible character, or a placeholder that a tool has left in a text: {@link
 *       io.github.serfhandler.util.advice.SuspectText}.
 *   <li>A document: {@link io.github.serfhandler.util.advice.JsonMistakes}, {@link
 *       io.github.serfhandler.util.advice.YamlMistakes} and, if it is valid but ambiguous, {@link
 *       io.github.serfhandler.util.advice.YamlNotes}.
 *   <li>A file for another tool: {@link io.github.serfhandler.util.advice.ForeignFile}.
 * </ul>
 */
@NullMarked
package io.github.serfhandler.util.advice;

import org.jspecify.annotations.NullMarked;
